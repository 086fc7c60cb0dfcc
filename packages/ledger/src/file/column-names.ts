// Maps the heading of one column of a transaction file to the column's role. `header.ts` interprets a whole header row.

/** The accepted headings for each kind of column. The keys are in the default order of the columns. */
const spellings = {
  set: /^(transactions? |test )?(sets?|batch|round)( ?(number|num|no|nr|id))?$/,
  transaction: /^(transactions?|transfers?|txn?s?)( ?\d+)?$/,
  from: /^(from|sender|sending|source|src|payer|origin|debit|(paid|sent) (by|from))( ?(account|client|server|node|id|name))*$/,
  to: /^(to|rec(ei|ie)ver|receiving|recipient|destination|dest|dst|target|payee|beneficiary|credit|(paid|sent) to)( ?(account|client|server|node|id|name))*$/,
  amount: /^(transaction |transfer )?(amount|amt|value|sum|units)$/,
  live: /^(list of )?((live|alive|active|available)( ?(servers?|nodes?|list))*|servers?|nodes?)( ?\d+)?$/,
  note: /^(notes?|comments?|remarks?|description|memo|expected.*)$/,
} as const;

type KnownRole = keyof typeof spellings;
/** The kind of data that a column holds. */
export type Role = KnownRole | 'unknown';
const knownRoles = Object.keys(spellings) as KnownRole[];

/**
 * Returns the role that a column's heading names. Case, punctuation and a remark in parentheses or brackets are
 * ignored: `SET_NO.` gives `set`, and `Amount (EUR)` gives `amount`.
 */
export function roleOf(name: string): Role {
  const words = name
    .slice(0, 100)
    .toLowerCase()
    .replace(/(?<=\w.*)[([].*/s, '')
    .replace(/[^a-z\d]+/g, ' ')
    .trim();
  return knownRoles.find((role) => spellings[role].test(words)) ?? 'unknown';
}

export function isIgnored(role: Role): boolean {
  return role === 'note' || role === 'unknown';
}

/** Whether the columns that are not ignored stand in the order of `spellings`. Any may be missing or repeated. */
export function isDefaultOrder(roles: readonly Role[]): boolean {
  const used = roles.filter((role) => !isIgnored(role));
  const ranks = used.map((role) => knownRoles.findIndex((known) => known === role));
  return ranks.every((rank, i) => i === 0 || rank >= ranks[i - 1]!);
}

/**
 * Trims the cells, and joins those that were split inside parentheses or brackets for want of quotes. So `1,(S1,S2,5),[S1,S2]`
 * has three columns. With `joinsTransfers`, so has `1,(S1,S2,5),(S2,S3,5),[S1,S2]`.
 */
export function regroup(cells: readonly string[], { joinsTransfers }: { joinsTransfers: boolean }): string[] {
  const groups: string[] = [];
  let isOpen = false;
  let wasTransfer = false;
  for (const written of cells) {
    const cell = written.trim();
    const isFurtherTransfer = joinsTransfers && wasTransfer && cell.startsWith('(');
    if (isOpen || isFurtherTransfer) groups[groups.length - 1] += `,${cell}`;
    else groups.push(cell);
    const lastOpening = Math.max(cell.lastIndexOf('('), cell.lastIndexOf('['));
    const lastClosing = Math.max(cell.lastIndexOf(')'), cell.lastIndexOf(']'));
    if (lastClosing > lastOpening) isOpen = false;
    if (lastOpening > lastClosing && mayOpenGroup(cell)) isOpen = true;
    wasTransfer = cell.endsWith(')') && (cell.startsWith('(') || lastOpening === -1);
  }
  return groups;
}

/**
 * Whether an unclosed bracket in this cell may continue in the next cell. That is so for `(S1`, `[S1` and
 * `Transfer (from`, but not for a note such as `sorry :(`.
 */
function mayOpenGroup(cell: string): boolean {
  return /^[([]/.test(cell) || roleOf(cell) !== 'unknown';
}

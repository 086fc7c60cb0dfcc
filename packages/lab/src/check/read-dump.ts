import { escapeLine, SynodError } from '@synod/kernel';
import { JsonField } from './json-field.js';

/** A ledger dump as it is exchanged (docs/reference/fault-tests.md). ledger-dump.ts explains its fields. */
export interface ReadDump {
  initial: Record<string, bigint>;
  homes: Record<string, string>;
  servers: Record<string, ReadServer | null>;
  acked: ReadTransfer[];
  rejected: string[];
  unknown: ReadTransfer[];
  submitted: ReadTransfer[];
}

interface ReadServer {
  blocks: ReadBlock[];
  missing?: [from: number, to: number] | undefined;
  local: ReadTransfer[];
  balances: Record<string, bigint>;
}

interface ReadBlock {
  seq: number;
  ballot: [round: number, server: string];
  hash: string;
  previous: string;
  txs: ReadTransfer[];
  change?: ReadChange | undefined;
}

interface ReadChange {
  server: string;
  disk: string;
  address: string;
}

export interface ReadTransfer {
  id: string;
  from: string;
  to: string;
  amount: bigint;
  seq: number | null;
  memo?: string | undefined;
  opensAt?: string | undefined;
  owner?: string | undefined;
}

/** Throws `SynodError` `invalid_argument`, naming the first field that is wrong. */
export function readDump(text: string): ReadDump {
  const data = dumpOf(new JsonField(parse(text), 'a ledger dump, as written by --dump'));
  const chains = Object.values(data.servers).flatMap((held) => held ?? []);
  const logged = chains.flatMap(({ blocks, local }) => [...blocks.flatMap(({ txs }) => txs), ...local]);
  const opened = new Set(logged.flatMap(({ from, opensAt }) => (opensAt === undefined ? [] : [from])));
  for (const { id, from, to } of [...logged, ...data.submitted, ...data.acked]) {
    const stranger = [from, to].find((account) => !(account in data.initial) && !opened.has(account));
    if (stranger !== undefined)
      throw wrong(`initial: missing account ${JSON.stringify(stranger)}, used by transfer ${id}`);
  }
  return data;
}

function dumpOf(dump: JsonField): ReadDump {
  return {
    initial: dump.field('initial').dictionary(amountOf),
    homes: dump.field('homes').optional((homes) => homes.dictionary(stringOf)) ?? {},
    servers: dump.field('servers').dictionary((server) => server.nullable(serverOf)),
    acked: dump.field('acked').list(transferOf),
    rejected: dump.field('rejected').list(stringOf),
    unknown: dump.field('unknown').list(transferOf),
    submitted: dump.field('submitted').list(transferOf),
  };
}

function serverOf(server: JsonField): ReadServer {
  return {
    blocks: server.field('blocks').list(blockOf),
    missing: server.field('missing').optional(heightRangeOf),
    local: server.field('local').list(transferOf),
    balances: server.field('balances').dictionary(balanceOf),
  };
}

function blockOf(block: JsonField): ReadBlock {
  return {
    seq: heightOf(block.field('seq')),
    ballot: ballotOf(block.field('ballot')),
    hash: block.field('hash').string(),
    previous: block.field('previous').string(),
    txs: block.field('txs').list(transferOf),
    change: block.field('change').optional(changeOf),
  };
}

function transferOf(transfer: JsonField): ReadTransfer {
  return {
    id: transfer.field('id').string(),
    from: transfer.field('from').string(),
    to: transfer.field('to').string(),
    amount: amountOf(transfer.field('amount')),
    seq: transfer.field('seq').nullable((seq) => seq.integer()),
    memo: transfer.field('memo').optional(stringOf),
    opensAt: transfer.field('opensAt').optional(stringOf),
    owner: transfer.field('owner').optional(stringOf),
  };
}

function changeOf(change: JsonField): ReadChange {
  return {
    server: change.field('server').string(),
    disk: change.field('disk').string(),
    address: change.field('address').string(),
  };
}

function ballotOf(ballot: JsonField): [round: number, server: string] {
  const [round, server] = ballot.pair();
  return [round.integer(), server.string()];
}

function heightRangeOf(range: JsonField): [from: number, to: number] {
  const [from, to] = range.pair();
  return [heightOf(from), heightOf(to)];
}

function heightOf(field: JsonField): number {
  const height = field.integer();
  if (height < 1) throw field.error('is less than 1');
  return height;
}

function amountOf(field: JsonField): bigint {
  const { value } = field;
  const hasSign = typeof value === 'string' ? value.startsWith('-') : typeof value === 'number' && value < 0;
  if (hasSign) throw field.error('is not a whole number from 0 up');
  return balanceOf(field);
}

/** Allows negative balances, so that the audit can report them. Numbers above 2^53 − 1 are written as strings. */
function balanceOf(field: JsonField): bigint {
  const { value } = field;
  if (typeof value === 'string' && /^-?\d{1,20}$/.test(value)) return BigInt(value);
  if (typeof value !== 'number' || !Number.isInteger(value)) throw field.error('is not a whole number');
  if (!Number.isSafeInteger(value)) throw field.error('has too many digits for a JSON number, and must be a string');
  return BigInt(value);
}

function stringOf(field: JsonField): string {
  return field.string();
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new SynodError('invalid_argument', `invalid JSON: ${escapeLine((cause as Error).message)}`, { cause });
  }
}

function wrong(what: string): SynodError {
  return new SynodError('invalid_argument', escapeLine(what));
}

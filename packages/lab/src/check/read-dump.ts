import { escapeLine, SynodError } from '@synod/kernel';
import { z } from 'zod';

const notWhole = 'is not a whole number';
/** Numbers above 2^53 − 1 are written as strings. */
const whole = z
  .union([z.int().nonnegative(), z.string().regex(/^\d{1,20}$/, notWhole)], { error: notWhole })
  .transform(BigInt);
/** Allows negative balances, so that the audit can report them. */
const balance = z.union([z.int(), z.string().regex(/^-?\d{1,20}$/, notWhole)], { error: notWhole }).transform(BigInt);
const height = z.int().positive();

const transfer = z.object({
  id: z.string(),
  from: z.string(),
  to: z.string(),
  amount: whole,
  seq: z.int().nullable(),
  memo: z.string().optional(),
  opensAt: z.string().optional(),
  owner: z.string().optional(),
});

const block = z.object({
  seq: height,
  ballot: z.tuple([z.int(), z.string()]),
  hash: z.string(),
  previous: z.string(),
  txs: z.array(transfer),
  change: z.object({ server: z.string(), disk: z.string(), address: z.string() }).optional(),
});

const server = z.object({
  blocks: z.array(block),
  missing: z.tuple([height, height]).optional(),
  local: z.array(transfer),
  balances: z.record(z.string(), balance),
});

const schema = z.object({
  initial: z.record(z.string(), whole),
  homes: z.record(z.string(), z.string()).default({}),
  servers: z.record(z.string(), server.nullable()),
  acked: z.array(transfer),
  rejected: z.array(z.string()),
  unknown: z.array(transfer),
  submitted: z.array(transfer),
});

export type ReadTransfer = z.infer<typeof transfer>;

/** A ledger dump as it is exchanged (docs/reference/tool-formats.md). */
export type ReadDump = z.infer<typeof schema>;

/** Throws `SynodError` `invalid_argument`, naming the first field that is wrong. */
export function readDump(text: string): ReadDump {
  const { data, error } = schema.safeParse(parse(text), {
    error: ({ input }) => (input === undefined ? 'is missing' : null),
  });
  if (error) {
    const [{ path, message }] = error.issues as [z.core.$ZodIssue];
    throw wrong(`${path.join('.') || 'top level'}: ${message}; expected a ledger dump, as written by --dump`);
  }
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

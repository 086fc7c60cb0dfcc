// What determines a run: its setup, and what a person did at which time. All of it is plain data, for the address.
import { SynodError, type Time } from '@synod/kernel';
import * as z from 'zod/mini';

/** A run is replayed from its start for each action in the past, so it must stay short. */
export const limits = { events: 200_000, actions: 1_000, fileKiB: 256, fileTransfers: 500, textLength: 40 } as const;

export const systemNames = ['bank', 'tokens', 'multi-paxos'] as const;
/** The rules that a run can switch off, which `rules.ts` describes. */
export const ruleNames = ['adopt-block', 'keep-promise', 'store-promise', 'write-back'] as const;
export const serverCounts = [3, 4, 5, 6, 7] as const;

/** The virtual time at which a run begins. Before it, the servers introduce themselves and elect a first leader. */
export const startTime: Time = 1_500;

const server = z.string().check(z.regex(/^S[1-7]$/));
const text = z.string().check(z.maxLength(limits.textLength));
/** A file may open accounts with names that are longer than anything that is typed. */
const name = z.string().check(z.maxLength(1_000));

const setup = z.object({
  system: z.enum(systemNames),
  servers: z.literal(serverCounts),
  seed: z.int(),
  /** A transaction file of the bank. */
  file: z.optional(z.object({ name, text: z.string().check(z.maxLength(limits.fileKiB * 1024)) })),
  rulesOff: z.optional(z.array(z.enum(ruleNames)).check(z.minLength(1), z.refine(hasNoRepeats))),
});

const request = z.discriminatedUnion('type', [
  z.object({ type: z.literal('transfer'), from: name, to: name, amount: text }),
  z.object({ type: z.literal('withdraw'), account: name, id: name }),
  z.object({ type: z.literal('play-set') }),
  z.object({ type: z.literal('write'), server, token: text, name: text, low: text, mid: text, high: text }),
  z.object({ type: z.literal('read'), server, token: text }),
  z.object({ type: z.literal('submit'), server, command: text }),
]);

const fault = z.discriminatedUnion('type', [
  z.object({
    type: z.enum(['crash', 'restart', 'pause', 'resume', 'silence', 'unsilence', 'lie', 'confess']),
    server,
  }),
  z.object({ type: z.enum(['cut', 'mend']), server, peer: server }),
  z.object({ type: z.literal('split'), group: z.array(server) }),
  z.object({ type: z.literal('heal') }),
]);

const interference = z.object({ type: z.enum(['drop', 'delay', 'duplicate']), message: z.int() });

const action = z.union([request, fault, interference]);

export const scriptSchema = z.object({
  setup,
  actions: z.array(z.object({ at: z.number(), action })),
  /** The time up to which the run was simulated. */
  end: z.number(),
});

export type SystemName = (typeof systemNames)[number];
export type RuleName = (typeof ruleNames)[number];
export type Setup = z.infer<typeof setup>;
/** What a client asks of a server. */
export type Request = z.infer<typeof request>;
/** What happens to a server or to links. */
export type Fault = z.infer<typeof fault>;
/** What happens to one message in flight. */
export type Interference = z.infer<typeof interference>;
export type Action = Request | Fault | Interference;
export type Script = z.infer<typeof scriptSchema>;

function hasNoRepeats(items: readonly string[]): boolean {
  return new Set(items).size === items.length;
}

export function isRequest(given: Action): given is Request {
  return request.safeParse(given).success;
}

export function isInterference(given: Action): given is Interference {
  return 'message' in given;
}

/** Throws unless an address can hold the action. */
export function checkAction(given: Action): void {
  if (!action.safeParse(given).success) throw refusal(`A field may have at most ${limits.textLength} characters.`);
}

/** The error for something that a person has asked for, and that cannot be done. The page shows its message. */
export function refusal(message: string): SynodError {
  return new SynodError('invalid_argument', message);
}

/** `12.3 ms` since the run began. */
export function showTime(time: Time): string {
  const ms = time - startTime;
  return ms < 1_000 ? `${ms.toFixed(1)} ms` : `${(ms / 1_000).toFixed(3)} s`;
}

/** `200,000` */
export function showCount(count: number): string {
  return count.toLocaleString('en-US');
}

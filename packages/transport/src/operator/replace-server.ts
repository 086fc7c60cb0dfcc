import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type ErrorCode } from '@synod/kernel';
import { ServerConnection, type NodeDescription, type Replaced } from '../client/index.js';
import { areOfOtherHistories } from './other-history.js';

/** The result of `synod cluster replace`, as `--json` prints it (docs/reference/formats.md). */
export interface ReplaceAnswer {
  readonly server: string;
  /** `host:port` of the new server. */
  readonly address: string;
  /** The identity of its disk: 16 hexadecimal digits. */
  readonly disk: string;
  /** The block or configuration that records the replacement. */
  readonly by: Replaced;
  /** The new server is ready already. */
  readonly takesPart: boolean;
}

/** Between two rounds of attempts. */
const pauseMs = 500;
/** A server that does not describe itself in this time counts as down. */
const waitLimitMs = 2_000;
/** How long the new server may take to listen. It is short, because a mistyped address looks the same. */
const startLimitMs = 5_000;

export interface ReplaceOrder {
  readonly server: string;
  /** `host:port` of the server that takes its place. */
  readonly address: string;
  /** The `host:port` of the servers to ask. Default: all peers in the new server's configuration. */
  readonly ask: readonly string[] | undefined;
  readonly timeoutMs: number;
}

export interface ReplaceOutcome {
  readonly answer: ReplaceAnswer;
  /** The cluster serves a ledger, which acknowledges transfers before they are in a block. */
  readonly hasLedger: boolean;
}

/**
 * Asks the new server for its disk id, asks the live servers in turn to accept it, and waits until it is ready. Rejects
 * with `SynodError`: at once if the replacement is impossible, or with an indefinite `no_quorum` if no majority
 * responded in time.
 */
export async function replaceServer({ server, address, ask, timeoutMs }: ReplaceOrder): Promise<ReplaceOutcome> {
  const end = performance.now() + timeoutMs;
  const left = (): number => Math.max(1, end - performance.now());
  const next = await describeOnceStarted(address, left);
  const status = await statusOf(address);
  refuseOther(next, server, address, status.founding !== undefined);
  const others = next.servers.filter((other) => other.id !== server && other.address !== address);
  const asked = ask ?? others.map((other) => other.address);
  if (asked.length === 0) {
    throw new SynodError('invalid_argument', `${address}: ${server} knows no other server; name one with --connect`);
  }
  const statuses = status.founding === undefined ? [] : await Promise.all(asked.map(statusOf));
  const stranger = asked.find((_, i) => areOfOtherHistories(status, statuses[i] ?? {}));
  if (stranger !== undefined) {
    const advice = 'Mount the data directory that it had in that cluster, or start a replacement on a new one';
    throw new SynodError(
      'invalid_argument',
      `${address}: ${server} belongs to another history than ${stranger}. ${advice}`,
    );
  }
  if (next.waits) await refuseAlive(next, address, asked);
  const by = await untilReplaced(asked, { server, disk: next.disk, address }, left);
  const takesPart = await untilReady(address, left);
  const hasLedger = next.services.includes('synod.ledger.v1.LedgerService');
  return { answer: { server, address, disk: next.disk, by, takesPart }, hasLedger };
}

/** A script starts the new server and the command together, so the server may not listen yet. */
async function describeOnceStarted(address: string, left: () => number): Promise<NodeDescription> {
  const giveUpAt = performance.now() + startLimitMs;
  for (;;) {
    const hasTime = (): boolean => performance.now() < giveUpAt && left() > 2 * pauseMs;
    try {
      const description = await describe(address, left());
      // A server listens before it has opened its disk.
      if (description.disk !== '' || !hasTime()) return description;
    } catch (error) {
      const isAbsent = error instanceof SynodError && error.code === 'unavailable';
      if (!isAbsent || !hasTime()) throw error;
    }
    await sleep(pauseMs);
  }
}

function describe(address: string, timeoutMs: number): Promise<NodeDescription> {
  return within(address, ({ node }) => node.describe({ timeoutMs }));
}

/** Empty if the server does not answer, or is of a release that reports no status. */
function statusOf(address: string): Promise<{ readonly founding?: string | undefined }> {
  return within(address, ({ node }) => node.status({ timeoutMs: waitLimitMs })).catch(() => ({}));
}

function refuseOther(next: NodeDescription, server: string, address: string, hasHistory: boolean): void {
  const { server: id, servers, disk, cluster, waits, since } = next;
  const wrong = (what: string) => new SynodError('invalid_argument', `${address}: ${what}`);
  const names = servers.map((one) => one.id);
  if (!names.includes(server))
    throw wrong(`cluster ${cluster} has no server ${server}; expected one of ${names.join(', ')}`);
  if (id !== server) throw wrong(`is ${id} of cluster ${cluster}, not ${server}: start the new server as ${server}`);
  if (disk === '') throw wrong(`servers of this kind cannot be replaced, or it is still starting`);
  const isReplica = next.services.includes('synod.replica.v1.ReplicaService');
  // A replica's founder may have moved with its disk.
  if (waits || since > 0 || (isReplica && hasHistory)) return;
  const option = isReplica ? '`replacement: true`' : '--replacement';
  throw wrong(`${id} was not started as a replacement; start it on an empty data directory, with ${option}`);
}

/**
 * Refuses to replace a server that still runs: it would be stopped, and what it acknowledged meanwhile would be lost.
 * An unreachable server counts as gone.
 */
async function refuseAlive(
  { cluster, server, servers, disk }: NodeDescription,
  address: string,
  asked: readonly string[],
) {
  const descriptions = await Promise.allSettled(asked.map((other) => describe(other, waitLimitMs)));
  const known = [
    servers,
    ...descriptions.flatMap((one) => (one.status === 'fulfilled' ? [one.value.servers] : [])),
  ].flat();
  const places = new Set(known.flatMap((one) => (one.id === server && one.address !== address ? [one.address] : [])));
  for (const place of places) {
    const found = await describe(place, waitLimitMs).catch(() => undefined);
    if (found?.cluster !== cluster || found.server !== server || found.disk === disk) continue;
    throw new SynodError('invalid_argument', `${server} is still running at ${place}; stop it permanently first`);
  }
}

async function untilReplaced(
  asked: readonly string[],
  replacement: { server: string; disk: string; address: string },
  left: () => number,
): Promise<Replaced> {
  let mayHaveHappened = false;
  for (let turn = 0; ; turn++) {
    const address = asked[turn % asked.length]!;
    try {
      return await within(address, ({ admin }) => admin.replace(replacement, { timeoutMs: left() }));
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      mayHaveHappened ||= !error.definite;
      if (!passing.includes(error.code) || left() <= pauseMs) {
        throw new SynodError(error.code, error.message, { definite: !mayHaveHappened, cause: error });
      }
    }
    if (turn % asked.length === asked.length - 1) await sleep(pauseMs);
  }
}

/**
 * Errors after which another server, or a later attempt, may succeed. Retries are safe, because a replacement is
 * idempotent. `unknown_server` comes from a server that shares no register with the replaced one.
 */
const passing: readonly ErrorCode[] = [
  'unavailable',
  'not_ready',
  'no_quorum',
  'deadline',
  'replaced',
  'unknown_server',
];

async function untilReady(address: string, left: () => number): Promise<boolean> {
  while (left() > pauseMs) {
    const { waits } = await describe(address, left()).catch(() => ({ waits: true }));
    if (!waits) return true;
    await sleep(pauseMs);
  }
  return false;
}

async function within<T>(address: string, make: (calls: ServerConnection) => Promise<T>): Promise<T> {
  const calls = new ServerConnection(address);
  try {
    return await make(calls);
  } catch (error) {
    // The text of gRPC or of the server may name the address already, and no field says so.
    if (!(error instanceof SynodError) || error.message.includes(address)) throw error;
    throw new SynodError(error.code, `${address}: ${error.message}`, { definite: error.definite, cause: error });
  } finally {
    calls.close();
  }
}

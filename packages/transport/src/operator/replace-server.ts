import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type ErrorCode } from '@synod/kernel';
import { ServerConnection, type NodeDescription, type NodeStatus, type Replaced } from '../client/index.js';
import { areOfOtherHistories } from './other-history.js';
import { evidenceIn } from './peer-evidence.js';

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

/** The pause between two rounds of attempts. */
const pauseMs = 500;
/** A server that does not describe itself in this time counts as down. */
const waitLimitMs = 2_000;
/** How long the new server may take to listen. It is short, because a mistyped address looks the same. */
const startLimitMs = 5_000;
/** How long it may take to open its disk. A register server first asks its peers for the layout, for up to 5 s. */
const openLimitMs = 15_000;
/** How often the reason for a long wait is checked. */
const explainEveryMs = 3_000;

export interface ReplaceOrder {
  readonly server: string;
  /** `host:port` of the server that takes its place. */
  readonly address: string;
  /** The `host:port` of the servers to ask. Default: all peers in the new server's configuration. */
  readonly ask: readonly string[] | undefined;
  readonly timeoutMs: number;
  /** Is called with the reason for a long wait, and again whenever that reason changes. */
  readonly onWait?: (message: string) => void;
}

export interface ReplaceOutcome {
  readonly answer: ReplaceAnswer;
  /** The cluster serves a ledger, which acknowledges transfers before they are in a block. */
  readonly hasLedger: boolean;
  /** The disk was waiting to be accepted. Otherwise the server has moved with it, or the command is a repeat. */
  readonly wasWaiting: boolean;
}

/**
 * Asks the new server for its disk id, asks the live servers in turn to accept it, and waits until it is ready. Rejects
 * with `SynodError`: at once if the replacement is impossible, or with an indefinite `no_quorum` if no majority
 * responded in time.
 */
export async function replaceServer(order: ReplaceOrder): Promise<ReplaceOutcome> {
  const { server, address, ask, timeoutMs, onWait } = order;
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
  // Servers of other groups may rightly have another cluster id, so they are not compared. They can be recognised
  // because the new server's status omits them from its peers once their link is refused.
  const unrelated = others.filter(({ id }) => status.peers?.every(({ peer }) => peer !== id));
  const isRelated = (at: string): boolean => !unrelated.some((other) => other.address === at);
  const stranger = asked.find((at, i) => isRelated(at) && areOfOtherHistories(status, statuses[i] ?? {}));
  // A repeated command may come before those links are refused. But by then the server's own group has accepted it, and
  // in that case a server with another cluster id is no reason to fail.
  const isOfOwnHistory = (other: Partial<NodeStatus>): boolean =>
    Boolean(other.founding) && !areOfOtherHistories(status, other);
  const isAccepted = next.since > 0 && statuses.some(isOfOwnHistory);
  if (stranger !== undefined && !isAccepted) {
    const advice = 'Mount the data directory that it had in that cluster, or start a replacement on a new one';
    throw new SynodError(
      'invalid_argument',
      `${address}: ${server} has another cluster id than ${stranger}. ${advice}`,
    );
  }
  if (next.waits) await refuseAlive(next, address, asked);
  if (next.services.includes('synod.replica.v1.ReplicaService')) await refuseBeforeFirstStart(asked);
  const whyNotReplaced = async (): Promise<string> => {
    const whyNotCopied = await emptyPeersOf(address);
    if (whyNotCopied !== undefined) return whyNotCopied;
    const obstacles = await obstaclesTo(server, asked);
    if (await isCopying(address, obstacles)) return [waitsForCopy(server), ...obstacles].join('; ');
    return [`waiting for a majority to accept the new ${server}`, ...obstacles].join('; ');
  };
  const replacing = untilReplaced(asked, { server, disk: next.disk, address }, left);
  const by = await explainWhile(replacing, whyNotReplaced, onWait);
  const whyNotReady = async (): Promise<string> => waitsForCopy(server);
  const takesPart = await explainWhile(untilReady(address, left), whyNotReady, onWait);
  const hasLedger = next.services.includes('synod.ledger.v1.LedgerService');
  return { answer: { server, address, disk: next.disk, by, takesPart }, hasLedger, wasWaiting: next.waits };
}

/** A script starts the new server and the command together, so the server may not listen yet. */
async function describeOnceStarted(address: string, left: () => number): Promise<NodeDescription> {
  const began = performance.now();
  const hasTime = (limitMs: number): boolean => performance.now() - began < limitMs && left() > 2 * pauseMs;
  for (;;) {
    try {
      const description = await describe(address, left());
      // A server listens before it has opened its disk.
      if (description.disk !== '' || !hasTime(openLimitMs)) return description;
    } catch (error) {
      const isAbsent = error instanceof SynodError && error.code === 'unavailable';
      if (!isAbsent || !hasTime(startLimitMs)) throw error;
    }
    await sleep(pauseMs);
  }
}

function describe(address: string, timeoutMs: number): Promise<NodeDescription> {
  return within(address, ({ node }) => node.describe({ timeoutMs }));
}

/** Empty if the server does not answer, or is of a release that reports no status. */
function statusOf(address: string): Promise<Partial<NodeStatus>> {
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
  // An initial member of a replica group may have moved with its disk, so a replica with a cluster id passes too.
  if (waits || since > 0 || (isReplica && hasHistory)) return;
  const problem = `${id} was not started as a replacement`;
  // An empty directory would lose what only this disk holds, such as a ledger's uncommitted transfers.
  if (hasHistory) {
    const steps = 'docs/operating/running.md#changing-the-configuration';
    throw wrong(`${problem}, and runs on a disk with data, so keep that. To move ${id} with its disk, see ${steps}`);
  }
  const option = isReplica ? '`replacement: true`' : '--replacement';
  throw wrong(`${problem}; if its disk is lost, start it on an empty data directory, with ${option}`);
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

/**
 * Replicas that wait for their first start cannot accept a replacement. They could still carry out the request later,
 * and so shut out the server that the operator has restored meanwhile. Their status shows this state only in its text.
 */
async function refuseBeforeFirstStart(asked: readonly string[]): Promise<void> {
  const statuses = await Promise.all(asked.map(statusOf));
  const areAllBlocked = statuses.every(({ problem }) => problem?.includes('which needs a cluster that has served'));
  if (areAllBlocked) throw new SynodError('not_ready', `${statuses[0]!.problem}; nothing was changed`);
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
      const details = { definite: !mayHaveHappened, cause: error };
      if (!passing.includes(error.code)) throw new SynodError(error.code, error.message, details);
      if (left() <= pauseMs) {
        const code = mayHaveHappened ? 'no_quorum' : error.code;
        throw new SynodError(code, await whyTimeRanOut(replacement, asked, error), details);
      }
    }
    if (turn % asked.length === asked.length - 1) await sleep(pauseMs);
  }
}

/**
 * Explains why the replacement did not finish in time. The last error alone may mislead: it often comes from a
 * healthy server, which has only waited for the others.
 */
async function whyTimeRanOut(
  { server, address }: Pick<ReplaceOrder, 'server' | 'address'>,
  asked: readonly string[],
  last: SynodError,
): Promise<string> {
  const whyNotCopied = await emptyPeersOf(address);
  if (whyNotCopied !== undefined) return whyNotCopied;
  const obstacles = await obstaclesTo(server, asked);
  if (await isCopying(address, obstacles)) {
    const finding = [`the new ${server} is accepted, and is still copying its keys`, ...obstacles].join('; ');
    return `${finding}. Leave it running, and repeat the command to wait for the end`;
  }
  const problem = `no majority has accepted the new ${server} in time`;
  if (obstacles.length === 0) return `${problem}: ${last.message}`;
  const advice = 'Follow what `synod status` says of the other servers, and repeat the command';
  const lastResort = 'Only if half of the disks or more are lost, use `synod recover` (docs/operating/backups.md)';
  return `${problem}: ${obstacles.join('; ')}. ${advice}. ${lastResort}`;
}

function waitsForCopy(server: string): string {
  return `the new ${server} is accepted; waiting for it to copy the data`;
}

/** Describes the server at this address if it serves registers, and a peer has accepted its disk. */
async function acceptedRegisterServerAt(address: string): Promise<NodeDescription | undefined> {
  const next = await describe(address, waitLimitMs).catch(() => undefined);
  const isAccepted = next !== undefined && next.since > 0;
  return isAccepted && next.services.includes('synod.register.v1.RegisterService') ? next : undefined;
}

/**
 * Whether a new register server is copying its keys. Unlike a log's servers, its peers confirm the replacement only after
 * that. One peer's acceptance does not show that enough others run, but keys that have arrived do.
 */
async function isCopying(address: string, obstacles: readonly string[]): Promise<boolean> {
  if (!(await acceptedRegisterServerAt(address))) return false;
  if (obstacles.length === 0) return true;
  const report = await within(address, ({ registers }) => registers.status({ timeoutMs: waitLimitMs })).catch(
    () => undefined,
  );
  return report !== undefined && report.cells > 0;
}

/**
 * Explains that the accepted register server at this address cannot finish its copy, because peers of it run without a
 * cluster id. Undefined if that is not so.
 */
async function emptyPeersOf(address: string): Promise<string | undefined> {
  const next = await acceptedRegisterServerAt(address);
  if (!next) return undefined;
  const { problem, peers = [] } = await statusOf(address);
  if (problem === undefined) return undefined;
  const others = next.servers.filter(({ id }) => peers.some(({ peer }) => peer === id));
  const statuses = await Promise.all(others.map((other) => statusOf(other.address)));
  // A server that does not answer has no `peers` either.
  const isEmpty = ({ peers: theirs, founding }: Partial<NodeStatus>): boolean => theirs !== undefined && !founding;
  const empty = others.filter((_, i) => isEmpty(statuses[i]!)).map(({ id }) => id);
  if (empty.length === 0) return undefined;
  const [has, it] = empty.length === 1 ? ['has', 'it'] : ['have', 'each'];
  const cause = `${empty.join(', ')} ${has} no data of this cluster, and nobody can tell whether ${it} is new or has lost its disk`;
  const advice =
    `If ${it} has a former data directory, start it on that, and repeat the command. Otherwise stop all servers, and run ` +
    '`synod recover` with the data directories of the others (docs/operating/backups.md#a-lost-majority)';
  return `the new ${next.server} is accepted, but cannot copy its keys: ${cause}. ${advice}`;
}

/** What keeps the other members from voting on the replacement of `server`, one phrase each. */
async function obstaclesTo(server: string, asked: readonly string[]): Promise<string[]> {
  // A server that is itself a waiting replacement knows only the addresses in its file, which may be out of date.
  const answers = await Promise.all(asked.map((address) => describe(address, waitLimitMs).catch(() => undefined)));
  const known = answers.find((answer) => answer && !answer.waits) ?? answers.find((answer) => answer);
  if (!known) return [`no server answers at ${asked.join(', ')}`];
  const others = known.servers.filter(({ id }) => id !== server);
  const members = await Promise.all(others.map(async (other) => ({ ...other, state: await stateOf(other.address) })));
  const running = members.filter(({ state }) => state && !state.waits).map(({ id }) => id);
  return members.flatMap(({ id, address, state }) => {
    if (!state) return [`${id} does not answer at ${address}`];
    if (state.waits) return [`${id} is a replacement that has no vote yet`];
    const cutOff = state.unreachable.filter((peer) => running.includes(peer));
    if (cutOff.length > 0) return [`${id} cannot reach ${cutOff.join(', ')}`];
    // `no majority` is not reported, because it only follows from the obstacles of the other members.
    const hasOwnProblem = state.problem !== undefined && state.problem !== 'no majority';
    return hasOwnProblem ? [`${id} runs, but is not ready (${state.problem})`] : [];
  });
}

interface MemberState {
  readonly waits: boolean;
  readonly problem: string | undefined;
  readonly unreachable: readonly string[];
}

/** Undefined if the server does not answer. */
async function stateOf(address: string): Promise<MemberState | undefined> {
  const description = await describe(address, waitLimitMs).catch(() => undefined);
  if (!description) return undefined;
  const { problem, peers = [] } = await statusOf(address);
  const unreachable = peers.filter((state) => evidenceIn(state) !== 'reached').map(({ peer }) => peer);
  return { waits: description.waits, problem, unreachable };
}

/** Awaits `work`. If that takes long, it passes each new explanation to `onWait`. */
async function explainWhile<T>(
  work: Promise<T>,
  explain: () => Promise<string>,
  onWait: ReplaceOrder['onWait'],
): Promise<T> {
  if (!onWait) return work;
  let isWaiting = true;
  let lastMessage: string | undefined;
  const report = (message: string): void => {
    if (isWaiting && message !== lastMessage) onWait(message);
    lastMessage = message;
  };
  const timer = setInterval(() => void explain().then(report), explainEveryMs);
  try {
    return await work;
  } finally {
    isWaiting = false;
    clearInterval(timer);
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

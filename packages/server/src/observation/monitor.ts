import { quorumSize, type NodeId } from '@synod/kernel';
import { withoutNothingDone } from '@synod/kernel/internal/error-fields';
import { realTime } from '@synod/kernel/internal/real-time';
import type { NodeStatus, PeerLinks } from '@synod/rpc/server';
import type { Application, Progress } from '../application.js';
import type { RequestGate } from '../handlers/request-gate.js';
import type { Members } from '../members.js';
import type { ServedProtocol } from '../served-protocol.js';
import { clockProblems, type ClockProblems } from './clock-problems.js';
import { mayBeThePool, noWait, type WriteWait } from './slowdowns.js';
import { explainWait, type Wait } from './waiting.js';

/**
 * The server counts as stalled if a disk write, or the application's status report, takes this long. A report may
 * itself wait for earlier writes.
 */
const answerMs = 2_000;

type Monitored = Pick<Application<ServedProtocol>, 'ready' | 'progress' | 'mayHaveOtherId' | 'dynamic'> & {
  readonly door: Pick<RequestGate<ServedProtocol>, 'refusal'>;
};

/** A server's status, with all that its application reports. */
export interface Observation extends NodeStatus, ClockProblems {
  readonly progress: Progress;
  /**
   * How many servers this one has met in the last few seconds that have another cluster id, or serve from a copy of its
   * data directory.
   */
  readonly otherHistoryPeers?: number;
}

/** Judges whether a server is ready, from its application and its links. It sends and writes nothing. */
export class Monitor {
  /** Returns the problems with the `join` addresses. `startServer` sets this function once it begins to query them. */
  joinProblems = (): readonly string[] => [];
  /**
   * Returns how long writes have been pending without one finishing. `startServer` sets this function once the store is
   * open.
   */
  writeWait = (): WriteWait => noWait;
  readonly #self: NodeId;
  readonly #members: Members;
  readonly #application: Monitored;
  readonly #links: PeerLinks<unknown>['health'];
  /**
   * The running request for the application's status. Concurrent callers share it, so that requests do not pile up
   * behind a hung disk.
   */
  #asking: Promise<Progress> | undefined;

  constructor(self: NodeId, application: Monitored, links: PeerLinks<unknown>['health'], members: Members) {
    this.#members = members;
    this.#self = self;
    this.#application = application;
    this.#links = links;
  }

  /**
   * A message if the disk has stopped finishing writes. Only probes, metrics and the status may depend on this, and
   * never the protocol.
   */
  get diskProblem(): string | undefined {
    const wait = this.writeWait();
    if (wait.totalMs < answerMs) return undefined;
    const seconds = Math.floor(wait.totalMs / 1000);
    const problem = `${this.#self} is stalled: its disk has not finished a write for ${seconds} s`;
    return mayBeThePool(wait) ? `${problem}, or Node's thread pool is full` : problem;
  }

  /** Whether the member is this server, or a peer whose link reports no problem. */
  responds(member: NodeId): boolean {
    if (member === this.#self) return true;
    return this.#links.states.some(({ peer, problem }) => peer === member && problem === undefined);
  }

  /**
   * Collects the server's status. Never rejects, and reports a stall if the application has not answered within two
   * seconds of this call.
   */
  async observe(): Promise<Observation> {
    this.#asking ??= this.#ask().finally(() => (this.#asking = undefined));
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<Progress>((resolve) => {
      const problem = `${this.#self} is stalled: its disk or its event loop did not respond within ${answerMs / 1000} s`;
      timer = realTime.setTimeout(() => resolve({ hasMajority: false, problem }), answerMs);
    });
    const progress = await Promise.race([this.#asking, late]).finally(() => realTime.clearTimeout(timer));
    const { states: peers, commonVersion, history } = this.#links;
    const responding = 1 + peers.filter(({ problem }) => problem === undefined).length;
    const { hasMajority = responding >= quorumSize(1 + peers.length), height, lag, leader } = progress;
    const problem = this.diskProblem ?? progress.problem ?? (hasMajority ? undefined : 'no majority');
    const [founding, otherHistoryPeers] = [history?.founding, history?.others.length];
    const status = { problem, hasMajority, height, lag, leader: leader?.id, peers, commonVersion, founding };
    const clocks = this.#clockProblems(progress);
    const warnings = [progress.warning ?? this.#otherHistoryWarning, clocks.clockWrong, clocks.timeAhead];
    const warning = warnings.filter((text) => text !== undefined).join('; ') || undefined;
    return { ...status, ...clocks, warning, versions: progress.versions, progress, otherHistoryPeers };
  }

  #clockProblems({ chainTime }: Progress): ClockProblems {
    if (chainTime === undefined) return {};
    return clockProblems({ self: this.#self, now: Date.now(), chainTime, errors: this.#links.clockErrors });
  }

  /**
   * Warns of discovered servers with this cluster's name but another id, or with a copy of this server's disk. Such
   * servers are normally not peers, so the status does not list them under `peers`, and `otherHistoryPeers` gives only
   * their number.
   */
  get #otherHistoryWarning(): string | undefined {
    if (!this.#application.dynamic?.instances) return undefined;
    const { others } = this.#links.history;
    if (others.length === 0) return undefined;
    return `another history of this cluster runs on ${others.toSorted().join(', ')}: see link-other-history in the log`;
  }

  #whyWaiting({ refusals = [], possibleCause }: Progress): string {
    const unlinked = this.#links.missing.map(({ peer }) => peer);
    const wait = explainWait({
      self: this.#self,
      claims: this.#links.claims(this.#self),
      // Leave out the peers that share no data with this server. Groups of register servers with no data in common
      // bootstrap separately, and do not wait for each other.
      missing: unlinked.filter((peer) => !this.#application.mayHaveOtherId?.(peer)),
      entry: this.#entry,
      address: this.#members.boundAddress,
      possibleCause,
    });
    return [wait, ...refusals, ...this.joinProblems()].join('; ');
  }

  get #entry(): Wait['entry'] {
    if (this.#members.disk?.waits) return 'replacement';
    const { join = [] } = this.#application.dynamic ?? {};
    // A disk that has just been restored from a backup ignores `join`, and acts as an initial member of the new
    // cluster.
    const isInitialMember = this.#links.claims(this.#self).get(this.#self)?.view?.role === 'empty founder';
    return join.length > 0 && !isInitialMember ? 'join' : 'configured';
  }

  async #ask(): Promise<Progress> {
    const application = this.#application;
    const responds = (member: NodeId): boolean => this.responds(member);
    try {
      if (application.door.refusal) throw application.door.refusal;
      const [isReady, progress = {}] = await Promise.all([application.ready(), application.progress?.(responds)]);
      if (isReady) return progress;
      const problem = progress.whyNotAdmitted ?? this.#whyWaiting(progress);
      return {
        ...progress,
        hasMajority: false,
        problem: (application.dynamic?.instances && progress.problem) ?? problem,
      };
    } catch (error) {
      const problem = error instanceof Error ? withoutNothingDone(error) : String(error);
      return { hasMajority: false, problem };
    }
  }
}

import type { MachineDefinition, NodeId, Observer, Storage } from '@synod/kernel';
import type { Narrator } from '@synod/kernel/internal/narrator';
import type {
  GrpcService,
  MessageCodec,
  NodeStatus,
  Replaced,
  Replacement,
  ServerTls,
  SilenceSubject,
  Topic,
} from '@synod/rpc/server';
import type { StoreConfiguration } from './data-directory.js';
import type { RequestGate } from './handlers/request-gate.js';
import type { DiscoveryResult, LogState } from './internal/discovery/model.js';
import type { Gauge } from './internal/gauges.js';
import type { Instruments } from './observation/instruments.js';
import type { ServedProtocol } from './served-protocol.js';

/** Everything that `startServer` needs from an application. */
export interface Application<P extends ServedProtocol> {
  /**
   * A summary of the configuration that all servers must share. A peer with a different fingerprint is refused a link,
   * unless an alternative fingerprint matches.
   */
  readonly fingerprint: string;
  /**
   * @internal Further fingerprints that this server accepts from peers, until `Members.setFingerprint` replaces them.
   */
  readonly alternativeFingerprints?: readonly string[] | undefined;
  /**
   * Explains why a peer with the fingerprint `theirs` is refused, in at most 200 characters. The peer logs this text.
   */
  explainFingerprint?(theirs: string, peer: NodeId): string;
  /** @internal Called each time that a peer is refused because it has another fingerprint. */
  onOtherFingerprint?(): void;
  /** @internal Called each time that a node with this server's fingerprint is refused because it is not a known peer. */
  onUnknownNode?(node: NodeId): void;
  /**
   * @internal Whether a peer may have another cluster id, because it shares no data with this server and bootstraps
   * separately. A link with another id is still refused, but that is not reported as a fault.
   */
  mayHaveOtherId?(peer: NodeId): boolean;
  /** The oldest version of the peer protocol that this server accepts. The result may rise while the server runs. */
  oldestLinkVersion?(): number | undefined;
  /**
   * Set if new servers can ask to join the cluster. A server that is not a member may then open a link. `join` holds
   * the addresses (`host:port`) at which a new server asks for the members; it is empty for an initial member.
   */
  readonly dynamic?: { readonly join: readonly string[]; readonly instances?: Instances | undefined };
  readonly store: StoreConfiguration;
  /** Awaited when the store is open, before the machine recovers from it. */
  beforeRecovery?(access: PeerAccess): Promise<void>;
  readonly definition: MachineDefinition<P>;
  readonly codec: MessageCodec<P['message']>;
  /**
   * Returns a short description of a peer message for traces. The text must be the same on the sender and the receiver.
   */
  subjectOf(message: P['message']): string;
  /** @internal Describes the contents of messages, and what this server does with them. */
  readonly narrator?: Narrator<P>;
  /**
   * Filters outgoing peer messages while the admin service has silenced the server or a register, to inject a fault.
   * Returns the part that is still sent, or undefined to drop the message. By default, messages are dropped only if the
   * whole server is silenced.
   */
  readonly audiblePart?: (message: P['message'], mutes: (topic: Topic) => boolean) => P['message'] | undefined;
  /**
   * Maps a key or token that the admin service wants to silence to the key of its register. Throws `SynodError`
   * `unknown_key` or `unknown_token`. Without this function, only the whole server can be silenced.
   */
  readonly silenceKey?: (subject: SilenceSubject) => string;
  /** Types of messages and commands that failpoints are named after. */
  readonly failpointTypes: readonly (P['message'] | P['command'])['type'][];
  /** The gate through which requests reach the machine. It opens when the server starts, and closes when it stops. */
  readonly door: RequestGate<P>;
  /** The application's gRPC services. The server adds the peer, node and admin services itself. */
  readonly services: readonly GrpcService[];
  /**
   * Gets each output of the state machine once its writes are durable. The server's timing metrics do not depend on
   * this observer.
   */
  readonly observer?: Pick<Observer<P>, 'released'>;
  /** Durably assigns a new disk and address to another server. Without it, servers cannot be replaced. */
  replace?(replacement: Replacement): Promise<Replaced>;
  /** How to take a consistent backup. If this is omitted, the server refuses requests for backups. */
  readonly backup?: {
    /**
     * The groups of servers that replicate the same data. A backup needs the stores of a majority of each group. Empty
     * if one store is enough after `barrier`.
     */
    readonly replicaSets: readonly (readonly NodeId[])[];
    /** A value that must be equal for all stores in one backup. Default: the application's fingerprint. */
    readonly fingerprint?: string;
    /**
     * Awaited before the store is copied, and may reject to refuse the backup. If `replicaSets` is empty, it must wait
     * until the store holds all writes that were acknowledged before the call.
     */
    barrier?(): Promise<void>;
    /**
     * Whether the disk holds no data and its peers have not admitted it. Only such a disk may adopt a restored
     * cluster's generation, which is the id of the backup that the cluster was restored from.
     */
    isEmpty(): Promise<boolean>;
  };
  /**
   * @internal Whether the application logs its own readiness problems. If so, the server logs none while `ready`
   * resolves to true.
   */
  readonly logsReadiness?: boolean;
  /**
   * @internal Whether `cause` is an expected removal from the cluster. The server's end is then logged as information,
   * and not as fatal.
   */
  isRoutineEnd?(cause: Error): boolean;
  /**
   * Whether the server takes part in the protocol. While this is false, `/health` and `/readyz` fail, and backups are
   * refused. A rejection counts as not ready.
   */
  ready(): Promise<boolean>;
  /**
   * Reports the server's replication state for `/readyz`, `/metrics` and `synod status`. Called only while the request
   * gate is open, and must not write. `responds` is true for this server, and for a peer whose link reports no problem.
   */
  progress?(responds: (member: NodeId) => boolean): Progress | Promise<Progress>;
  /** @internal Returns the application's own gauges for `/metrics`. */
  gauges?(): readonly Gauge[];
  /**
   * Describes the state that was recovered from the store, for the event `server-started`. Called once the request gate
   * is open.
   */
  recovered(): Promise<Recovered>;
  /** Starts the application's background work. Called once, when the server begins to accept requests. */
  started?(): void;
  /**
   * Ends the application's background work, such as worker threads. Called when the server stops, fails or cannot
   * start. A stop that fails midway may call it a second time.
   */
  close?(): void | Promise<void>;
}

/**
 * The application's hooks for discovering its peers, used in place of `join`. The instances are servers that all start
 * with the same configuration, and find each other through a look-up, such as in DNS.
 */
export interface Instances {
  /** The DNS name under which the instances are listed, if there is one. */
  readonly name?: string | undefined;
  /**
   * Looks up the instances' addresses, each as `host:port`. Called about every second while `isNeeded` is true or a
   * discovered server is not a member, and otherwise every ten seconds. May reject.
   */
  addresses(): Promise<readonly string[]>;
  isNeeded(): boolean;
  /**
   * Receives the result of the discovery: the ids of the servers at all listed addresses, or a message that says what
   * is wrong.
   */
  found(result: readonly NodeId[] | string, findings?: DiscoveryResult): void;
  /** @internal */
  log?(): LogState;
}

/**
 * The store and the certificates that `beforeRecovery` gets, so that it can read the store and call the peers before
 * links exist.
 */
interface PeerAccess {
  readonly storage: Pick<Storage, 'get'>;
  readonly tls: ServerTls | undefined;
}

/**
 * A server's replication state and health. An application omits the fields that do not apply. Counters start with the
 * process.
 */
export interface Progress {
  /** Whether the server can reach a quorum. By default, that is true if a majority of all members responds. */
  readonly hasMajority?: boolean;
  /**
   * Why the server should get no requests, such as being far behind. If this is undefined and a majority is missing,
   * the server reports "no majority".
   */
  readonly problem?: string | undefined;
  /**
   * Why the server does not take part in the protocol yet. Used only while `Application.ready` resolves to false, in
   * place of the default explanation, that the server waits for its peers or their data.
   */
  readonly whyNotAdmitted?: string | undefined;
  /**
   * @internal The reasons that linked peers have given for refusing to record this server's disk, followed by advice
   * for the operator.
   */
  readonly refusals?: readonly string[];
  /** @internal A sentence on what else may keep a new disk from entering a cluster that has served. */
  readonly possibleCause?: string | undefined;
  /** A problem that needs an operator's attention, but does not make the server unready. */
  readonly warning?: string | undefined;
  /**
   * The result of comparing states: `diverged` if a majority contradicts this server, and `disputed` if servers differ
   * but no state has a majority.
   */
  readonly divergence?: { readonly verdict: 'none' | 'disputed' | 'diverged'; readonly message?: string };
  /** The versions of a replica's application. */
  readonly versions?: NodeStatus['versions'];
  /**
   * The number of the server's layout, which assigns registers to nodes, and whether the server is still changing to
   * that layout.
   */
  readonly layout?: { readonly number: number; readonly isChanging: boolean };
  /** The height of the last block that this server has committed. */
  readonly height?: number;
  /**
   * The timestamp of the last committed block, or 0 if it has none. If this is set, the server warns when clocks
   * disagree.
   */
  readonly chainTime?: number;
  /** How many committed blocks the server knows of but has not applied. */
  readonly lag?: number;
  /** The Paxos rounds (phase 1) that this server has started. */
  readonly rounds?: number;
  readonly leader?: { readonly id: NodeId | undefined; readonly changes: number };
  /** Whether this server is a member without a vote. */
  readonly isLearner?: boolean;
  /** The number of members, by role. */
  readonly members?: Readonly<Record<string, number>>;
  /** How many snapshots the server has stored, and the height and size of the last one. */
  readonly snapshots?: { readonly count: number; readonly height: number; readonly bytes: number };
}

/** A summary of the state that a server has recovered from its store, as the text and the fields of a log event. */
export interface Recovered {
  readonly text: string;
  readonly fields: Readonly<Record<string, string>>;
}

/** Builds the application of one server. Throws `SynodError` `config` if the options are invalid. */
export type Build<P extends ServedProtocol> = (instruments: Instruments) => Application<P>;

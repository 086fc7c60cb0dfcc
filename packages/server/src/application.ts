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
import type { Findings, LogState } from './internal/discovery/model.js';
import type { Gauge } from './internal/gauges.js';
import type { Instruments } from './observation/instruments.js';
import type { ServedProtocol } from './served-protocol.js';

/** Everything that `startServer` needs from an application. */
export interface Application<P extends ServedProtocol> {
  /** What all servers must agree on before they talk: a peer with another one is refused. */
  readonly fingerprint: string;
  /** @internal Other fingerprints that it accepts, until it sets them anew. */
  readonly alternativeFingerprints?: readonly string[] | undefined;
  /** Words the refusal of a peer that has another fingerprint, in at most 200 characters. The peer logs it. */
  explainFingerprint?(theirs: string, peer: NodeId): string;
  /** @internal Called each time that a peer is refused because it has another fingerprint. */
  onOtherFingerprint?(): void;
  /** @internal Whether a peer shares no data with this server, and so may have bootstrapped separately. */
  mayHaveOtherId?(peer: NodeId): boolean;
  /** Peers that speak only older link versions are refused. The answer may rise while the server runs. */
  oldestLinkVersion?(): number | undefined;
  /**
   * Set if servers come and go: the links then follow `Members.setPeers`, and accept unknown servers as guests. `join` holds the
   * addresses (`host:port`) at which a new server asks for the members; it is empty for a founder.
   */
  readonly dynamic?: { readonly join: readonly string[]; readonly instances?: Instances | undefined };
  readonly store: StoreConfiguration;
  /** Awaited when the store is open, before the machine recovers from it. */
  beforeRecovery?(access: PeerAccess): Promise<void>;
  readonly definition: MachineDefinition<P>;
  readonly codec: MessageCodec<P['message']>;
  /** Describes a message for people. It must return the same on the sender and the receiver. */
  subjectOf(message: P['message']): string;
  /** @internal Describes the contents of messages, and what this server does with them. */
  readonly narrator?: Narrator<P>;
  /**
   * During a silence, returns the part of a peer message that is still sent, or undefined to drop it. By default the
   * whole message is sent, unless the whole server is silent.
   */
  readonly audiblePart?: (message: P['message'], mutes: (topic: Topic) => boolean) => P['message'] | undefined;
  /**
   * The register that a silence is about. Throws `SynodError` `unknown_key` or `unknown_token`. Without it, only the
   * whole server can be silent.
   */
  readonly silenceKey?: (subject: SilenceSubject) => string;
  /** Types of messages and commands that failpoints are named after. */
  readonly failpointTypes: readonly (P['message'] | P['command'])['type'][];
  /** The gate through which requests reach the machine. It opens when the server starts, and closes when it stops. */
  readonly door: RequestGate<P>;
  /** What is served beside the links to peers and the admin service. */
  readonly services: readonly GrpcService[];
  /** Observes the outputs that the machine releases. Times and writes are measured without it. */
  readonly observer?: Pick<Observer<P>, 'released'>;
  /** Permanently assigns a new disk and address to another server. Without it, servers cannot be replaced. */
  replace?(replacement: Replacement): Promise<Replaced>;
  /** Without it a server of this kind has no backups. */
  readonly backup?: {
    /** A backup needs the stores of a majority of each of these. Empty if one store is enough after the `barrier`. */
    readonly replicaSets: readonly (readonly NodeId[])[];
    /** What the stores of one backup must have in common. Default: the fingerprint. */
    readonly fingerprint?: string;
    /** Resolves when the store holds all that was acknowledged before the call. */
    barrier?(): Promise<void>;
    /** Whether the disk is not admitted and holds no data. It then takes the generation of a restored cluster. */
    isEmpty(): Promise<boolean>;
  };
  /** @internal Once its disk is admitted, it logs by itself why it cannot serve, and when it can again. */
  readonly logsReadiness?: boolean;
  /** @internal Whether what has ended the server is a removal on which nobody has to act. */
  isRoutineEnd?(cause: Error): boolean;
  /** Whether the server is ready, for `GET /health`. A rejection counts as not ready. */
  ready(): Promise<boolean>;
  /**
   * How far the server is, for `/readyz`, `/metrics` and `synod status`. Asked only while the gate is open, and must not
   * write. `responds`: whether a member, this one included, can be counted towards a majority now.
   */
  progress?(responds: (member: NodeId) => boolean): Progress | Promise<Progress>;
  /** @internal What it adds to `/metrics`. */
  gauges?(): readonly Gauge[];
  /** What was found in the store, for the event `server-started`. Asked once the gate is open. */
  recovered(): Promise<Recovered>;
  /** Begins what runs beside the machine. Called once, when the gate is open. */
  started?(): void;
  /** Ends what runs beside the machine, such as worker threads. Called once, however the server or its start ends. */
  close?(): void | Promise<void>;
}

/** Finds identical instances, in place of `join`. */
export interface Instances {
  /** The DNS name of their service, if they have one. */
  readonly name?: string | undefined;
  /** Each as `host:port`. It is called about every second while `isNeeded`, and otherwise every ten. It may reject. */
  addresses(): Promise<readonly string[]>;
  isNeeded(): boolean;
  /** Receives the servers at all of these addresses, or what is wrong. */
  found(result: readonly NodeId[] | string, findings?: Findings): void;
  /** @internal */
  log?(): LogState;
}

/** What an application needs to compare its store with its peers' outside the links. */
interface PeerAccess {
  readonly storage: Pick<Storage, 'get'>;
  readonly tls: ServerTls | undefined;
}

/** How far a server is. An application leaves out what does not apply to it. Counts begin at the start of the process. */
export interface Progress {
  /** Default: a majority of all members responds. */
  readonly hasMajority?: boolean;
  /** Another reason why the server should get no requests, such as being far behind. */
  readonly problem?: string | undefined;
  /** What it waits for while it does not take part, if that is more than its peers or a recovery. */
  readonly whyNotAdmitted?: string | undefined;
  /** @internal Why linked peers do not record its disk. */
  readonly refusals?: readonly string[];
  /** What needs an operator's attention although the server may get requests. */
  readonly warning?: string | undefined;
  /** Whether a majority contradicts its state (`diverged`), or servers differ without one (`disputed`). */
  readonly divergence?: { readonly verdict: 'none' | 'disputed' | 'diverged'; readonly message?: string };
  /** The versions of a replica's application. */
  readonly versions?: NodeStatus['versions'];
  /** The number of its layout of registers, and whether the change to it is unfinished here. */
  readonly layout?: { readonly number: number; readonly isChanging: boolean };
  /** The last block that is committed here. */
  readonly height?: number;
  /** The time of that block, or 0 if it has none. With it, the server warns of clocks that differ. */
  readonly chainTime?: number;
  /** How many committed blocks it knows of and has not applied. */
  readonly lag?: number;
  /** The Paxos rounds (phase 1) that this server has started. */
  readonly rounds?: number;
  readonly leader?: { readonly id: NodeId | undefined; readonly changes: number };
  /** Whether it is a member without a vote. */
  readonly isLearner?: boolean;
  /** The number of members, by role. */
  readonly members?: Readonly<Record<string, number>>;
  /** How many snapshots it has stored, and the height and size of the last one. */
  readonly snapshots?: { readonly count: number; readonly height: number; readonly bytes: number };
}

/** What a store held, as text and as fields of an event. */
export interface Recovered {
  readonly text: string;
  readonly fields: Readonly<Record<string, string>>;
}

/** Builds the application of one server. Throws `SynodError` `config` if the options are invalid. */
export type Build<P extends ServedProtocol> = (instruments: Instruments) => Application<P>;

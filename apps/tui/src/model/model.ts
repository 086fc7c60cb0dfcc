import type { NodeId } from '@synod/kernel';
import type { RegisterLayout, Tag, TokenRead } from '@synod/client';
import { emptyChain, type Chain } from './chain.js';
import type { CommandRun } from './command-runs.js';
import { emptyEventLog, type EventLog } from './event-log.js';
import type { News } from './input.js';
import type { Round } from './rounds.js';
import type { ServerModel } from './server-model.js';
import type { Plan, SetModel } from './sets.js';
import { emptyTrace, type Trace } from './trace.js';

/**
 * All that the terminal UI knows of a cluster. It is immutable: each input makes a new model that shares the unchanged
 * parts.
 */
export interface Model {
  /** Unix time of the last input, milliseconds: the views have no other clock. */
  readonly nowMs: number;
  /** The cluster's id; empty until it is known. */
  readonly cluster: string;
  /** In natural order. */
  readonly servers: readonly ServerModel[];
  readonly chain: Chain;
  readonly eventLog: EventLog;
  readonly trace: Trace;
  readonly rounds: readonly Round[];
  readonly layout: RegisterLayout | undefined;
  /** Undefined: there is no transaction file. */
  readonly plan: Plan | undefined;
  /** The set that is played or was played last. */
  readonly set: SetModel | undefined;
  readonly runs: readonly CommandRun[];
  /** The statement that was read last. */
  readonly statement?: Extract<News, { readonly type: 'statement' }>;
  /** @internal The last result of `ReadToken` for each token. Only a read finds a final state. */
  readonly reads?: ReadonlyMap<string, TokenRead>;
  /** @internal */
  readonly tour?: TourStage;
  /** @internal Whether the last write of the tour's token has succeeded, and its writer has run ever since. */
  readonly isTourWriterReady?: boolean;
  /** @internal For each key, the highest tag that a majority is known to have held. */
  readonly confirmed?: ReadonlyMap<string, Tag>;
}

/** The stages of the tour of the token manager. The Next line leads the user through them in order. */
export type TourStage =
  | 'begun'
  /** A server was down during a write. */
  | 'missed a write'
  /** That server has returned, and a read has brought its copy up to date. */
  | 'repaired by a read'
  /** The token was read although a server was silent. */
  | 'read past a silence'
  /** A write has failed for lack of a majority. The advice that settles it is given outside the tour too. */
  | 'finished';

export const emptyModel: Model = {
  nowMs: 0,
  cluster: '',
  servers: [],
  chain: emptyChain,
  eventLog: emptyEventLog,
  trace: emptyTrace,
  rounds: [],
  layout: undefined,
  plan: undefined,
  set: undefined,
  runs: [],
};

export function serverOf({ servers }: Model, id: NodeId | undefined): ServerModel | undefined {
  return servers.find((server) => server.id === id);
}

/** The height of the longest chain that any server reports, or of which blocks are known. */
export function topHeight({ servers, chain }: Model): number {
  return servers.reduce((top, { ledger }) => Math.max(top, ledger?.status.height ?? 0), chain.blocks.length);
}

/** The servers of the bank, including those that have not reported yet. */
export function ledgerServers(model: Model): readonly ServerModel[] {
  return model.servers.filter((server) => server.ledger !== undefined || !isRegisterNode(server, model));
}

/** The servers of tokens and registers, including those that have not reported yet. */
export function registerNodes(model: Model): readonly ServerModel[] {
  return model.servers.filter((server) => isRegisterNode(server, model));
}

function isRegisterNode({ id, ledger, registers }: ServerModel, model: Model): boolean {
  if (ledger || registers) return registers !== undefined;
  // The server has never answered, so go by what the others say.
  if (model.layout) return model.layout.nodes.some((node) => node.id === id);
  return servesRegisters(model) && !servesLedger(model);
}

/** What the screen calls the system of registers. */
export function registersTitle({ layout }: Model): string {
  return layout?.tokens.length === 0 ? 'Registers' : 'Tokens';
}

export function servesLedger({ servers }: Model): boolean {
  return servers.some(({ ledger }) => ledger !== undefined);
}

function servesRegisters({ servers, layout }: Model): boolean {
  return layout !== undefined || servers.some(({ registers }) => registers !== undefined);
}

import { quorumSize } from '@synod/kernel';
import type { TokenRequest } from '../commands.js';
import type { Model, TourStage } from './model.js';
import { registerKeyOf, registerRow, type RegisterRow } from './register-rows.js';

/** The token of the tour: the first that still has a majority when one of its servers is down. */
export function tourToken({ layout, servers }: Model): RegisterRow | undefined {
  const token = layout?.tokens.find(({ replicas }) => replicas.length >= 3);
  return token && registerRow({ key: registerKeyOf(token.id), token: token.id }, servers, layout);
}

export function tourWriter(model: Model): string | undefined {
  return tourToken(model)?.writer;
}

/**
 * The tour after a command has ended. Its last lesson needs a failed write that has reached the writer's own copy. A
 * writer that has restarted, or whose last write has failed, first asks a majority for the newest tag, so its write
 * fails without a trace. Such a write does not end the tour.
 */
export function tourAfterCommand(model: Model, request?: TokenRequest): Pick<Model, 'tour' | 'isTourWriterReady'> {
  const row = tourToken(model);
  if (!row || !request || request.token !== row.token) return { tour: tourStage(model) };
  const isDone = request.tag !== undefined;
  if (request.kind === 'read') return { tour: tourStage(model, isDone) };
  const isLastStep = model.tour === 'read past a silence' && model.isTourWriterReady && !hasRunningMajority(row);
  return { tour: isLastStep && !isDone ? 'finished' : tourStage(model), isTourWriterReady: isDone };
}

/** The stage after a server's copies have been fetched, or after a command has ended that may have read the token. */
export function tourStage(model: Model, wasRead = false): TourStage {
  const stage = model.tour ?? 'begun';
  const row = tourToken(model);
  if (!row || stage === 'finished' || stage === 'read past a silence') return stage;
  const last = model.runs.at(-1);
  const behind = row.replicas.filter(({ standing }) => standing === 'behind');
  if (stage === 'begun' && behind.some(({ state }) => state === 'down')) return 'missed a write';
  const isRepaired = row.agreeing === row.replicas.length;
  // The stage waits for a running command, because only its end says whether a read or a write has repaired the copy.
  if (stage === 'missed a write' && isRepaired && last?.state !== 'running') {
    // A new write repairs the copy too, but then the user has yet to see a read do it.
    return last?.request?.kind === 'read' ? 'repaired by a read' : 'begun';
  }
  if (wasRead && row.replicas.some(({ silent }) => silent !== undefined)) return 'read past a silence';
  return stage;
}

export function hasRunningMajority({ replicas }: RegisterRow): boolean {
  return replicas.filter(({ state }) => state !== 'down').length >= quorumSize(replicas.length);
}

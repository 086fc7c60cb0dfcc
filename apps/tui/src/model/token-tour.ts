import type { TokenRead } from '@synod/client';
import { quorumSize } from '@synod/kernel';
import type { Model, TourStage } from './model.js';
import { registerKeyOf, registerRow, type RegisterRow } from './register-rows.js';

/** The token of the tour: the first that still has a majority when one of its servers is down. */
export function tourToken({ layout, servers }: Model): RegisterRow | undefined {
  const token = layout?.tokens.find(({ replicas }) => replicas.length >= 3);
  return token && registerRow({ key: registerKeyOf(token.id), token: token.id }, servers, layout);
}

/** The stage after a server's copies have been fetched, or after a command has ended, perhaps with this `read`. */
export function tourStage(model: Model, read?: TokenRead): TourStage {
  const stage = model.tour ?? 'begun';
  const row = tourToken(model);
  if (!row || stage === 'finished') return stage;
  const last = model.runs.at(-1);
  if (stage === 'read past a silence') {
    const hasWriteFailed = last?.state === 'failed' && /^WriteToken/i.test(last.line);
    return hasWriteFailed && !hasRunningMajority(row) ? 'finished' : stage;
  }
  const wasRead = read?.token.id === row.token;
  const behind = row.replicas.filter(({ standing }) => standing === 'behind');
  if (stage === 'begun' && behind.some(({ state }) => state === 'down')) return 'missed a write';
  const isRepaired = row.agreeing === row.replicas.length;
  if (stage === 'missed a write' && isRepaired) {
    // A new write repairs the copy too, but then the user has yet to see a read do it.
    return /^ReadToken/i.test(last?.line ?? '') ? 'repaired by a read' : 'begun';
  }
  if (wasRead && row.replicas.some(({ silent }) => silent !== undefined)) return 'read past a silence';
  return stage;
}

export function hasRunningMajority({ replicas }: RegisterRow): boolean {
  return replicas.filter(({ state }) => state !== 'down').length >= quorumSize(replicas.length);
}

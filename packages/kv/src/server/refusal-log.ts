// Explains in the log why the store refuses requests although it has a majority.
import { Episode } from '@synod/kernel/internal/episode';
import { backgroundClock } from '@synod/kernel/internal/system-clock';
import { after, realClock } from '../common/clock.js';
import type { KvNode } from '../node/kv-node.js';
import type { QuotaRefusal } from '../store/kv-machine.js';

/**
 * How often the store is checked while it is full or importing. An `Episode` logs the end of a problem unless `note`
 * keeps being called.
 */
const checkEveryMs = 100;

/**
 * Logs when the store becomes full or an import begins, and again when that is over. Runs until the node's replica
 * ends.
 */
export function logRefusals(node: KvNode): void {
  const { replica, machine } = node;
  const report = replica.log.bind(replica);
  const clock = node.clock === realClock ? backgroundClock : node.clock;
  const fullEnd = { kind: 'quota-cleared', message: 'the store has room again' };
  const full = new Episode({ kind: 'quota-reached', end: fullEnd, report, clock });
  const importEnd = { kind: 'import-finished', message: 'the import has ended, and the store serves requests' };
  const importing = new Episode({ kind: 'import-running', end: importEnd, report, clock });
  // Ignore the refusals from the replay of the log at startup, because those writes were made before this start.
  let seen = machine.lastQuotaRefusal;
  let cancelCheck: (() => void) | undefined;
  const checkLater = (): void => {
    cancelCheck ??= after(node.clock, checkEveryMs, check, { background: true });
  };
  const check = (): void => {
    cancelCheck = undefined;
    const refusal = machine.lastQuotaRefusal;
    const isNew = refusal !== seen;
    seen = refusal;
    // Even without new refusals, the store counts as full until it is smaller than at the last one. That usually takes
    // a compaction, because a delete only adds to the history.
    const isStillFull = full.isOpen && refusal !== undefined && machine.bytes >= refusal.bytes;
    if (refusal && (isNew || isStillFull)) full.note(describe(refusal, node.heapAdvice), 'full');
    if (node.isImporting) importing.note('the store refuses requests until `synod kv import` has finished');
    if (full.isOpen || importing.isOpen) checkLater();
  };
  node.onChanged.add(checkLater);
  checkLater();
  void replica.ended.then(() => {
    node.onChanged.delete(checkLater);
    cancelCheck?.();
    full.close();
    importing.close();
  });
}

/**
 * Builds the log message for a write that exceeded the quota. The message includes `heapAdvice`, which the server
 * cannot send to a remote client, because the error must have etcd's exact text.
 */
function describe({ bytes, cost, quotaBytes }: QuotaRefusal, heapAdvice: string | undefined): string {
  const finding = `the store holds ${bytes} bytes, and has refused a write of ${cost} more for its quota of ${quotaBytes}`;
  const effect = `${finding}. Puts, leases and locks fail while they do not fit`;
  return heapAdvice ? `${effect}; ${heapAdvice}` : `${effect}: delete keys and compact, or raise the quota`;
}

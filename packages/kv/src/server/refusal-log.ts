// Explains in the log why the store refuses requests although it has a majority.
import { Episode } from '@synod/kernel/internal/episode';
import { backgroundClock } from '@synod/kernel/internal/system-clock';
import { after, realClock } from '../common/clock.js';
import type { KvNode } from '../node/kv-node.js';
import type { QuotaRefusal } from '../store/kv-machine.js';

/** An episode ends unless it is noted again, so the store is looked at this often while one is open. */
const checkEveryMs = 100;

/** Logs a full store and an import, each once and with its end, until the node's replica ends. */
export function logRefusals(node: KvNode): void {
  const { replica, machine } = node;
  const report = replica.log.bind(replica);
  const clock = node.clock === realClock ? backgroundClock : node.clock;
  const fullEnd = { kind: 'quota-cleared', message: 'the store has room again' };
  const full = new Episode({ kind: 'quota-reached', end: fullEnd, report, clock });
  const importEnd = { kind: 'import-finished', message: 'the import has ended, and the store serves requests' };
  const importing = new Episode({ kind: 'import-running', end: importEnd, report, clock });
  // What the replay at the start has refused is past.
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
    // A store stays full while nobody tries to write, until it shrinks. A delete alone makes it grow.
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

/** The client port must send etcd's exact text, so only the log tells a remote client's operator of the heap. */
function describe({ bytes, cost, quotaBytes }: QuotaRefusal, heapAdvice: string | undefined): string {
  const finding = `the store holds ${bytes} bytes, and has refused a write of ${cost} more for its quota of ${quotaBytes}`;
  const effect = `${finding}. Puts, leases and locks fail while they do not fit`;
  return heapAdvice ? `${effect}; ${heapAdvice}` : `${effect}: delete keys and compact, or raise the quota`;
}

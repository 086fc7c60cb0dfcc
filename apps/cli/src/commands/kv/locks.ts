import type { Command } from 'commander';
import { SynodError } from '@synod/kernel';
import type { Held, Kv } from '@synod/kv';
import { shownName, table } from '@synod/lab/internal/text';
import { holdersAmong, lockNameOf } from '../../cluster/lock-holders.js';
import type { ExitCode } from '../../exit-codes.js';
import { forwardedSignals, type LockedCommand } from '../../locked-command.js';
import { signalExitCode } from '../../own-signal.js';
import { ProcessGroup } from '../../process-group.js';
import { ProcessTree } from '../../process-tree.js';
import { milliseconds } from '../arguments.js';
import { keyText, onStore, ttlSeconds, withStore, type StoreChoices } from './store.js';
import { writeFound } from '../write-out.js';

interface LockChoices extends StoreChoices {
  readonly ttl: number;
  /** Seconds on the command line, milliseconds here. */
  readonly wait?: number;
  readonly value?: string;
}

/** A holder gives up a tenth of the TTL before its lease can expire. The command gets half of that to exit. */
const graceShare = 0.05;
const maxGraceMs = 10_000;
/** Processes that were asked to stop get one TTL for it while the lock is held, and at least this long. */
const leastCleanUpMs = 10_000;
const requestsAtOnce = 128;

/** `synod kv leases`, `locks` and `lock`. */
export function addLockCommands(group: Command, end: (code: ExitCode) => void): void {
  withStore(group.command('leases'))
    .description('list the leases and the time that they have left')
    .action((choices: StoreChoices) => onStore(choices, end, (kv) => listLeases(kv, choices)));
  withStore(group.command('locks'))
    .description('list the holders of locks and the leaders of elections')
    .argument('[prefix]', 'only the names that begin with this', keyText, '')
    .action((prefix: string, choices: StoreChoices) => onStore(choices, end, (kv) => listLocks(kv, prefix, choices)));
  withStore(group.command('lock'))
    .description('run a command while holding a lock, and end it if the lock is lost')
    .usage('[options] <name> -- <command...>')
    .argument('<name>', 'name of the lock', keyText)
    .argument('<command...>', 'program and arguments; it gets SYNOD_LOCK_NAME and SYNOD_LOCK_TOKEN')
    .option('--ttl <seconds>', 'time after which a holder that is cut off loses the lock', ttlSeconds, 10)
    .option(
      '--wait <seconds>',
      'give up if the lock is not free by then (default: no limit)',
      milliseconds({ least: 0 }),
    )
    .option('--value <text>', 'who the holder is (default: host name and process id)')
    .addHelpText('after', "\nOnce the command runs, the exit code is the command's, or 4 if the lock was lost.")
    .action((name: string, command: string[], choices: LockChoices) =>
      // This is the only exit code that `synod` does not define itself.
      onStore(choices, end, async (kv) => end((await runLocked(kv, name, command, choices)) as ExitCode)),
    );
}

async function listLeases(kv: Kv, { json }: StoreChoices): Promise<void> {
  const ids = (await kv.leases()).sort((a, b) => (a < b ? -1 : 1));
  const leases = await readEach(ids, async (id) => {
    const times = await kv.timeToLive(id);
    return times && { id: id.toString(16), ...times };
  });
  const rows = leases.map(({ id, remaining, ttl }) => [id, `${remaining} s`, `${ttl} s`]);
  await writeFound({ leases }, { json, render: () => table(['lease', 'remaining', 'granted'], rows, [1, 2]) });
}

async function listLocks(kv: Kv, prefix: string, { json }: StoreChoices): Promise<void> {
  const revision = await kv.revision();
  const keys = await kv.list(prefix, { revision, keysOnly: true });
  const queued = keys.filter((entry) => lockNameOf(entry)?.startsWith(prefix));
  const contenders = await readEach(queued, ({ keyBytes }) => kv.get(keyBytes, { revision }));
  const locks = holdersAmong(contenders).map((lock) => ({ ...lock, lease: lock.lease.toString(16) }));
  const rows = locks.map((one) => [
    shownName(one.name),
    `${one.token}`,
    `${one.waiters}`,
    one.lease,
    shownName(one.holder),
  ]);
  await writeFound(
    { locks },
    { json, render: () => table(['lock', 'token', 'waiters', 'lease', 'holder'], rows, [1, 2]) },
  );
}

/** Leaves out what no longer exists. */
async function readEach<T, R>(items: readonly T[], read: (item: T) => Promise<R | undefined>): Promise<R[]> {
  const found: (R | undefined)[] = [];
  for (let i = 0; i < items.length; i += requestsAtOnce) {
    found.push(...(await Promise.all(items.slice(i, i + requestsAtOnce).map(read))));
  }
  return found.filter((one) => one !== undefined);
}

/** Resolves to the exit code. A signal ends the wait for the lock, and later goes to the command. */
async function runLocked(kv: Kv, name: string, command: string[], { ttl, wait, value }: LockChoices): Promise<number> {
  if (command[0] === '') throw new SynodError('invalid_argument', 'the command must not be empty');
  const waiting = new AbortController();
  let running: LockedCommand | undefined;
  const forward = (signal: NodeJS.Signals): void => {
    if (running) running.forward(signal);
    else waiting.abort(signal);
  };
  const run = ({ token, signal }: Held): Promise<number> => {
    signal.throwIfAborted();
    const env = { ...process.env, SYNOD_LOCK_NAME: name, SYNOD_LOCK_TOKEN: String(token) };
    running = process.platform === 'win32' ? new ProcessTree(command, env) : new ProcessGroup(command, env);
    return running.run(signal, {
      graceMs: Math.min(ttl * 1000 * graceShare, maxGraceMs),
      cleanUpMs: Math.max(ttl * 1000, leastCleanUpMs),
    });
  };
  for (const signal of forwardedSignals) process.on(signal, forward);
  try {
    return await kv.lock(name, run, { ttl, value, timeoutMs: wait, signal: waiting.signal });
  } catch (error) {
    if (waiting.signal.aborted) return signalExitCode(waiting.signal.reason as NodeJS.Signals);
    if (error instanceof SynodError && 'busy' in error)
      throw new SynodError('refused', error.message, { cause: error });
    throw error;
  } finally {
    for (const signal of forwardedSignals) process.off(signal, forward);
  }
}

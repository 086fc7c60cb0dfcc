import { Option, type Command } from 'commander';
import { SynodError } from '@synod/kernel';
import type { FullKv, Kv } from '@synod/kv';
import { quoted, shownName } from '@synod/lab/internal/text';
import { counted } from '@synod/kernel/internal/narrator';
import type { ExitCode } from '../../exit-codes.js';
import { entryAnswer, eventAnswer, keyAnswer, renderEntry, renderEvent, shownKey } from './answers.js';
import { countOf, wholeNumberFrom } from '../arguments.js';
import { clientOf, keyText, onStore, storeIn, ttlSeconds, useAndClose, withStore, type StoreChoices } from './store.js';
import { request } from '../request.js';
import { untilInterrupted } from '../../signals.js';
import { valueIn } from '../value-in.js';
import { writeErr, writeFound, writeOut } from '../write-out.js';

/** Each command has only some of these flags. */
type Choices = StoreChoices & { readonly file?: string } & Partial<
    Record<'revision' | 'fromRevision' | 'ttl' | 'limit' | 'count', number>
  > &
  Partial<Record<'stale' | 'prefix' | 'keysOnly' | 'initial', boolean>>;

/** The servers' limit for a whole request. */
const maxValueBytes = 1.5 * 2 ** 20;
const revisionNumber = wholeNumberFrom(1, 10 ** 15 - 1);

/** `synod kv get`, `put`, `delete`, `list` and `watch`. */
export function addKeyCommands(group: Command, end: (code: ExitCode) => void): void {
  const command = (name: string, description: string): Command =>
    withStore(group.command(name).description(description));
  const reading = (name: string, description: string): Command =>
    command(name, description)
      .option('--revision <n>', 'read the store as it was at this revision', revisionNumber)
      .option(
        '--stale',
        "read one server's state, which needs no majority but may be out of date; with --data, also a stopped store",
      );
  const action = (run: typeof get) => (key: string, choices: Choices) =>
    onStore(choices, end, (kv) => run(kv, key, choices));
  const readAction = (read: typeof get) => (key: string, choices: Choices) => {
    const run = async (): Promise<void> => useAndClose(await readerOf(choices), (kv) => read(kv, key, choices));
    return request(run, { json: choices.json, end });
  };

  reading('get', 'print the value of a key; into a pipe or a file, its exact bytes')
    .argument('<key>', 'key to read', keyText)
    .action(readAction(get));
  command('put', 'write a key')
    .argument('<key>', 'key to write', keyText)
    .argument('[value]', 'text to write; - reads bytes from stdin')
    .option('--file <file>', 'read the value from this file')
    .option('--ttl <seconds>', 'delete the key after this time', ttlSeconds)
    .action((key: string, value: string | undefined, choices: Choices) =>
      onStore(choices, end, (kv) => put(kv, key, value, choices)),
    );
  command('delete', 'delete a key, if it exists')
    .argument('<key>', 'key to delete', keyText)
    .option('--prefix', 'delete all keys that begin with it')
    .action(action(remove));
  reading('list', 'print keys and their values, one per line')
    .argument('[prefix]', 'only the keys that begin with this', keyText, '')
    .option('--keys-only', 'leave out the values')
    .option('--limit <n>', 'print at most this many keys', countOf('keys'))
    .action(readAction(list));
  command('watch', 'print each change of a key until Ctrl-C')
    .argument('<key>', 'key to watch', keyText)
    .option('--prefix', 'watch all keys that begin with it')
    .option('--from-revision <n>', 'begin with the changes of this revision', revisionNumber)
    .addOption(new Option('--initial', 'begin with the current values').conflicts('fromRevision'))
    .option('--count <n>', 'exit after this many changes', countOf('changes'))
    .action(action(watch));
}

/** With `--stale`, a copy of the files stands in for a store in `--data` that no process serves. */
async function readerOf(choices: Choices): Promise<FullKv> {
  const { data, stale } = choices;
  try {
    return await clientOf(storeIn(choices));
  } catch (error) {
    const isUnserved = error instanceof SynodError && error.code === 'unavailable';
    if (data === undefined || !isUnserved) throw error;
    const { hasStore, readCopy } = await import('./copy.js'); // slow to load
    if (!hasStore(data)) throw error;
    if (!stale)
      throw new SynodError(error.code, `${error.message}. To read a copy of its files, add --stale`, { cause: error });
    const copy = await readCopy(data, { dropsLocks: false });
    writeErr(
      `synod: no process answers for the store in ${data}; this is from a copy of its files, in which no key expires\n`,
    );
    return copy;
  }
}

async function get(kv: Kv, key: string, { revision, stale, json }: Choices): Promise<void> {
  const entry = await kv.get(key, { revision, stale });
  if (!entry) throw new SynodError('unknown_key', `the key ${quoted(key)} does not exist`);
  if (!json && !process.stdout.isTTY) return writeOut(entry.bytes);
  await writeFound(entryAnswer(entry), {
    json,
    render: ({ value, base64 }) => [value?.replace(/\n$/, '') ?? `base64 ${base64}`],
  });
}

async function put(kv: Kv, key: string, value: string | undefined, { file, ttl, json }: Choices): Promise<void> {
  const revision = await kv.put(key, await valueIn({ value, file }, maxValueBytes), { ttl });
  await writeFound({ key, revision }, { json, render: () => [`${shownName(key)} written at revision ${revision}`] });
}

async function remove(kv: Kv, key: string, { prefix, json }: Choices): Promise<void> {
  // An unset shell variable must not empty the store.
  if (prefix && key === '')
    throw new SynodError('invalid_argument', 'an empty prefix would delete every key; give a longer one');
  const deleted = await kv.delete(key, { prefix });
  await writeFound({ key, deleted }, { json, render: () => [`${counted(deleted, 'key')} deleted`] });
}

async function list(kv: Kv, prefix: string, { revision, stale, limit, keysOnly, json }: Choices): Promise<void> {
  for (const entry of await kv.list(prefix, { revision, stale, limit, keysOnly })) {
    if (keysOnly) await writeFound(keyAnswer(entry), { json, render: (key) => [shownKey(key)] });
    else await writeFound(entryAnswer(entry), { json, render: renderEntry });
  }
}

async function watch(kv: Kv, key: string, { prefix, fromRevision, initial, count, json }: Choices): Promise<void> {
  // A watch from a revision would wait for an unreachable store for ever, without a word.
  if (fromRevision !== undefined) await kv.revision();
  await untilInterrupted(async (signal) => {
    let printed = 0;
    for await (const event of kv.watch(key, { prefix, fromRevision, initial, signal })) {
      await writeFound(eventAnswer(event), { json, render: renderEvent });
      if (++printed === count) return;
    }
  });
}

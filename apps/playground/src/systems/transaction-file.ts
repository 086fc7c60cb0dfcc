import { SynodError } from '@synod/kernel';
import { textOf } from '@synod/kernel/internal/text-encoding';
import { readTransactionFile, type TransactionFile } from '@synod/ledger/file';
import { nodesUpTo } from '@synod/simulator';
import { limits, refusal, type Setup } from '../run/script.js';

type NamedText = NonNullable<Setup['file']>;

/** The default of `synod run` comes first. A file that names S6 or S7 gets as many servers as it needs. */
const serverCountsToTry = [5, 6, 7] as const;

/** The first line of a trace that the page has saved. */
const traceHeading = /^[a-z-]+, \d servers, seed -?\d+, \d+ events/;

/** Reads a file that a person has chosen. Rejects with `SynodError` if it is no transaction file, or too long. */
export async function setupFromFile(chosen: File, seed: number): Promise<Setup> {
  const { name, size } = chosen;
  const mostBytes = limits.fileKiB * 1024;
  const beginning = size > mostBytes ? chosen.slice(0, mostBytes) : chosen;
  const bytes = await beginning.arrayBuffer().catch(() => {
    throw refusal(`${name} cannot be read. It may be a folder.`);
  });
  if (traceHeading.test(new TextDecoder().decode(bytes)))
    throw refusal(
      `${name} is a saved trace, which is only for reading. Only links replay a run: paste one into Share.`,
    );
  if (size > mostBytes) throw tooLong(name, `is larger than the limit of ${limits.fileKiB} KiB`);
  const text = inFile(name, () => textOf(new Uint8Array(bytes), { format: 'CSV', lenient: true }));
  const file = { name, text };
  const fitting = serverCountsToTry.find((count) => problemsIn(file, count) === 0);
  // A refusal is about the cluster that fits best, so that it does not blame S6 for a mistake elsewhere.
  const closest = serverCountsToTry.toSorted((a, b) => problemsIn(file, a) - problemsIn(file, b))[0]!;
  const servers = fitting ?? closest;
  readSets(file, servers);
  return { system: 'bank', servers, seed, file };
}

/** Throws `SynodError` with every problem of the file. */
export function readSets({ name, text }: NamedText, serverCount: number): TransactionFile {
  const servers = nodesUpTo(serverCount);
  const accounts = new Map(servers.map((server) => [server, server]));
  const file = inFile(name, () => readTransactionFile(text, { servers, accounts }));
  if (file.sets.length === 0)
    throw refusal(`${name} contains no transactions. Write rows such as 1,"(S1, S3, 45)","[S1, S2, S3]".`);
  const transfers = file.sets.reduce((sum, set) => sum + set.transfers.length, 0);
  if (transfers > limits.fileTransfers)
    throw tooLong(name, `has ${transfers} transfers, and the limit is ${limits.fileTransfers}`);
  if (file.sets.length > limits.fileTransfers)
    throw tooLong(name, `has ${file.sets.length} sets, and the limit is ${limits.fileTransfers}`);
  return file;
}

/** A refusal has one line for each problem. */
function problemsIn(file: NamedText, serverCount: number): number {
  try {
    readSets(file, serverCount);
    return 0;
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    return error.message.split('\n').length;
  }
}

function inFile<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    throw refusal(`${name}: ${error.message}`);
  }
}

function tooLong(name: string, problem: string): SynodError {
  return refusal(`${name} ${problem}. Play it with "synod run".`);
}

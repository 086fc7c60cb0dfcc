import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { escapeLine, SynodError } from '@synod/kernel';
import { readTextFile } from '@synod/kernel/text';
import { readTransactionFile, type TransactionFile, type TransactionFileOptions } from '@synod/ledger/file';
import { inFile } from '@synod/lab/internal/text';
import { fileErrors } from '@synod/ledger/internal/error-fields';

const needed = 'a transaction file (CSV)';

const bundledExample = fileURLToPath(new URL('../../../example/transactions.csv', import.meta.url));

/** A transaction file that fits the cluster. */
export interface Transactions {
  /** Its path. */
  readonly source: string;
  readonly file: TransactionFile;
}

/** Rejects with `SynodError` `invalid_argument`. */
export async function readText(path: string): Promise<string> {
  try {
    return await readTextFile(path, { maxMiB: 128, format: 'CSV', lenient: true });
  } catch (error) {
    throw inFile(path, error, needed);
  }
}

/** Throws `SynodError` `invalid_argument` with every problem of the file. `source`: its path. */
export function readSets(source: string, text: string, names: TransactionFileOptions): TransactionFile {
  try {
    return readTransactionFile(text, names);
  } catch (error) {
    // Another encoding does no harm in a title or a note. In a row that is refused, it is the cause.
    const line = fileErrors.of(error).garbledLine;
    if (line === undefined) throw inFile(source, error, needed);
    throw new SynodError(
      'invalid_argument',
      `${escapeLine(source)}: line ${line} is not UTF-8 text: save it as CSV in UTF-8`,
    );
  }
}

/** Rejects with `SynodError` `invalid_argument`. `explain` may add advice to the refusal of the file's text. */
export async function readTransactions(
  source: string,
  names: TransactionFileOptions,
  explain: (error: SynodError, text: string) => SynodError = (error) => error,
): Promise<Transactions> {
  const text = await readText(source);
  try {
    return { source, file: readSets(source, text, names) };
  } catch (error) {
    throw error instanceof SynodError ? explain(error, text) : error;
  }
}

/** What a screen of 80 columns calls the file at this path. Without a path, the example is played. */
export function nameOfFile(path = bundledExample): string {
  return path === bundledExample ? 'the example' : escapeLine(basename(path));
}

/** What the reader assumed about the file, as lines to print. */
export function notesOn({ source, file }: Transactions): string[] {
  return (file.notes ?? []).map((note) => `${escapeLine(source)}: ${note}`);
}

/** The bundled example. Undefined, and not an error, if it names servers or accounts that the cluster lacks. */
export async function exampleFor(names: TransactionFileOptions): Promise<Transactions | undefined> {
  const text = await readText(bundledExample);
  try {
    return { source: bundledExample, file: readTransactionFile(text, names) };
  } catch (error) {
    if (error instanceof SynodError) return undefined;
    throw error;
  }
}

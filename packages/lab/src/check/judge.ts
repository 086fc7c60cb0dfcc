import { closeSync, openSync, readSync } from 'node:fs';
import { escapeLine, SynodError } from '@synod/kernel';
import { utf8Pieces } from '@synod/kernel/text';
import {
  checkHistory,
  checkTags,
  HistoryReader,
  type CheckOptions,
  type PackedHistory,
  type ReadOptions,
} from '@synod/linearizability';
import { inFile } from '../text/in-file.js';
import type { Finding, Judgement } from './judgement.js';

/** The size of the read buffer, which is reused so that it stays in the CPU cache. */
const pieceBytes = 64 * 1024;

/**
 * Reads a history from a file, or from stdin if it is `-`, and checks it. Rejects with `SynodError` `invalid_argument`.
 */
export async function judge(history: string, options: CheckOptions & ReadOptions): Promise<Judgement> {
  const began = performance.now();
  const reader = new HistoryReader(options);
  const operations = await loadHistory(history, reader);
  // A Jepsen run in which only the nemesis acted is a history. An empty file is more likely a mistake.
  if (operations.length === 0 && reader.nemesisEvents === 0) {
    throw new SynodError(
      'invalid_argument',
      `${history === '-' ? 'stdin' : escapeLine(history)}: the history contains no operations`,
    );
  }
  return decide(history, operations, options, began);
}

/** Checks a history that is already loaded. `history` is its source, and `began` is a `performance.now()` time. */
export function decide(
  history: string,
  operations: PackedHistory,
  options: CheckOptions = {},
  began = performance.now(),
): Judgement {
  const { verdict, keys } = checkHistory(operations, options);
  const tags = checkTags(operations);
  return {
    history,
    verdict,
    operations: operations.length,
    keys: keys.length,
    violated: keys.flatMap(({ key, counterexample, explanation }): Finding[] =>
      counterexample ? [{ key, operations: counterexample.operations, explanation }] : [],
    ),
    unknown: keys.flatMap(({ key, verdict }) => (verdict === 'unknown' ? key : [])),
    tags: {
      checked: tags.tagged,
      violated: tags.violations.map(({ key, operations, explanation }) => ({ key, operations, explanation })),
    },
    milliseconds: Math.round(performance.now() - began),
  };
}

/** Reads a history from a file, or from stdin if it is `-`. Rejects with `SynodError` `invalid_argument`. */
export async function loadHistory(history: string, reader = new HistoryReader()): Promise<PackedHistory> {
  try {
    const source = history === '-' ? (process.stdin as AsyncIterable<Buffer>) : piecesOf(history);
    for await (const bytes of utf8Pieces(source, 'JSON lines')) reader.addBytes(bytes);
    return reader.endPacked();
  } catch (error) {
    throw inFile(history === '-' ? 'stdin' : history, error, 'a history (JSON lines, EDN or a Jepsen log)');
  }
}

/** Reads synchronously, because handing each read to another thread costs more than the read. */
function* piecesOf(path: string): Iterable<Uint8Array> {
  const memory = Buffer.allocUnsafe(pieceBytes);
  const file = openSync(path, 'r');
  try {
    for (let length = readSync(file, memory); length > 0; length = readSync(file, memory)) {
      yield memory.subarray(0, length);
    }
  } finally {
    closeSync(file);
  }
}

import { quote } from '@synod/cluster/vocabulary';
import { escapeLine, SynodError } from '@synod/kernel';
import { readTextFile } from '@synod/kernel/text';
import type { Account } from '@synod/ledger';
import { inFile } from '../text/in-file.js';
import { auditDump } from './audit-dump.js';
import { readDump, type ReadDump } from './read-dump.js';

/** The result for one ledger dump, as `--json` prints it (docs/reference/fault-tests.md). */
export interface DumpJudgement {
  /** The file. */
  readonly dump: string;
  readonly verdict: 'sound' | 'violated';
  /** How many were submitted. */
  readonly transfers: number;
  /** The length of the longest chain. */
  readonly blocks: number;
  readonly problems: readonly string[];
}

/**
 * Reads a dump and audits it. Rejects with `SynodError` `invalid_argument`.
 */
export async function judgeDump(path: string): Promise<DumpJudgement> {
  try {
    const text = await readTextFile(path, { maxMiB: 500, format: 'JSON' });
    const dump = readDump(text);
    const problems = auditDump(dump, accountsOf(dump));
    const heights = Object.values(dump.servers).map((server) => server?.blocks.length ?? 0);
    return {
      dump: path,
      verdict: problems.length > 0 ? 'violated' : 'sound',
      transfers: dump.submitted.length,
      blocks: Math.max(0, ...heights),
      problems,
    };
  } catch (error) {
    throw inFile(path, error, 'a ledger dump (JSON)');
  }
}

/** A judgement as lines of text. */
export function renderDumpJudgement({ dump, verdict, transfers, blocks, problems }: DumpJudgement): string[] {
  return [
    `${dump}: ${verdict}`,
    `  ${transfers.toLocaleString('en')} transfers, ${blocks.toLocaleString('en')} blocks`,
    ...problems.map((problem) => `  ${problem}`),
  ].map(escapeLine);
}

function accountsOf({ initial, homes, servers }: ReadDump): Account[] {
  return Object.entries(initial).map(([id, balance]) => {
    const home = homes[id] ?? id;
    if (home in servers) return { id, home, initial: balance };
    throw new SynodError('invalid_argument', `homes: no home server for account ${quote(id)}`);
  });
}

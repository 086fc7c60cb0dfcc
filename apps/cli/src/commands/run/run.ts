import type { Command } from 'commander';
import { toJson } from '@synod/client';
import { escapeLine, SynodError } from '@synod/kernel';
import { emptied, ensureWritable, openWritable } from '@synod/server/writable';
import { dumpLedger, LedgerView } from '@synod/lab';
import { startLedger, type Place } from '@synod/lab/internal/cluster';
import { isStandardOutput, withOutputFile } from '../../files/output-file.js';
import { Interpreter } from '../../shell/menu/interpreter.js';
import { LedgerOperator } from '../../shell/menu/ledger-operator.js';
import { Menu } from '../../shell/menu/menu.js';
import { Operator } from '../../shell/menu/operator.js';
import { narrator } from '../../shell/play/narrator.js';
import { Player } from '../../shell/play/player.js';
import type { SetResult } from '../../shell/play/run-result.js';
import { setUp } from './setup.js';
import { Screen } from '../../shell/screen.js';
import { notesOn } from './transaction-source.js';
import { withServers } from './with-servers.js';
import { withPlayOptions, type PlayChoices } from './play-options.js';

interface RunChoices extends PlayChoices {
  /** The run result on stdout, everything else on stderr. */
  readonly json: boolean;
  /** Path of the ledger dump to write. */
  readonly dump: string | undefined;
}

/** `synod run [FILE]`: plays all sets non-interactively. */
export function addRun(program: Command): void {
  withPlayOptions(program.command('run'))
    .description('play all sets of a transaction file non-interactively')
    .option('--json', 'print the run result as JSON on stdout, everything else on stderr', false)
    .option('--dump <out>', 'write the ledger of every server and the outcome of every transfer to this file (JSON)')
    .action((file: string | undefined, choices: RunChoices) =>
      withOutputFile(choices.dump, (dump) => run(file, choices, dump)),
    );
}

async function run(file: string | undefined, choices: RunChoices, dumpPath: string | undefined): Promise<void> {
  const setup = await setUp(file, choices);
  const { transactions } = setup;
  if (!transactions) {
    throw new SynodError(
      'invalid_argument',
      'no transaction file given, and the bundled example does not fit this cluster; pass a file',
    );
  }
  if (setup.data !== undefined) await ensureWritable('--data', setup.data);
  const dumpFile = dumpPath === undefined ? undefined : await openWritable('--dump', dumpPath);
  const screen = new Screen(process.cwd(), { toStderr: choices.json || isStandardOutput(choices.dump) });
  const start = (place: Place) => startLedger(setup.cluster, place);
  await withServers({ data: setup.data, screen }, start, async (local) => {
    for (const note of notesOn(transactions)) screen.print(note);
    const player = new Player(local, transactions.file, { ...choices, observer: narrator(screen) });
    const operator = new Operator({ ledger: new LedgerOperator({ cluster: local, processes: local, player }) });
    const menu = new Menu(new Interpreter(operator), screen);
    const sets: SetResult[] = [];
    for (let result = await menu.playSet(); result; result = await menu.playSet()) sets.push(result);
    if (sets.length === 0) screen.print(`${escapeLine(transactions.source)} contains no sets; nothing was played`);
    if (dumpFile) {
      const dump = await dumpLedger(new LedgerView(local), player.played, {
        shortId: (id) => player.shortId(id),
      });
      await (await emptied(dumpFile)).writeFile(toJson(dump));
    }
    if (choices.json) await screen.result(toJson({ sets }));
  }).finally(() => dumpFile?.close());
}

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { LedgerClient } from '@synod/client';
import { readTransactionFile } from '@synod/ledger/file';
import { Player } from '../play/player.js';
import { FakeLedger } from '../../../test/fake-ledger.js';
import { Interpreter } from './interpreter.js';
import { LedgerOperator } from './ledger-operator.js';
import { Operator } from './operator.js';

const balances = [
  { account: 'Alice Smith', home: 'S1', spendable: 70n, pending: 0 },
  { account: 'Bob', home: 'S2', spendable: 130n, pending: 0 },
];

/** A ledger that executes every transfer at once. */
class PlayedLedger extends FakeLedger {
  override readonly homes = new Map(balances.map(({ account, home }) => [account, home]));
  override answers = {
    status: async () => ({}),
    balance: async () => balances[0],
    balanceMap: async () => ({ height: 0, balances }),
    log: async () => ({ entries: [], pending: [] }),
    transfer: async () => ({ status: 'local', reason: '', sequence: 1, height: 0 }),
  } as unknown as LedgerClient;
}

let cluster: PlayedLedger;
beforeEach(() => {
  cluster = new PlayedLedger();
});
afterEach(() => {
  cluster.board.close();
  cluster.client.close();
});

/** The menu, in front of sets of one transfer, the first with these rows behind it. `restart`: of a server. */
function menuWith(rows: string, restart = async (): Promise<void> => {}): Interpreter {
  const text = `1,"(Alice Smith, Bob, 5)","[S1, S2, S3]"\n${rows}\n2,"(Bob, Alice Smith, 5)","[S1, S2, S3]"\n`;
  const file = readTransactionFile(text, { servers: cluster.servers, accounts: cluster.homes });
  const player = new Player(cluster, file, { short: 'queue', concurrent: false, observer: {} });
  const processes = { crash: async () => {}, restart };
  return new Interpreter(new Operator({ ledger: new LedgerOperator({ cluster, player, processes }) }));
}

async function take(menu: Interpreter, line: string): Promise<readonly string[]> {
  const output: string[] = [];
  await menu.take(line, (lines) => output.push(...lines));
  return output;
}

test('the next set can begin when the commands behind the last one are done, not before', async () => {
  let begin = (): void => {};
  let end = (): void => {};
  const begun = new Promise<void>((resolve) => (begin = resolve));
  const ended = new Promise<void>((resolve) => (end = resolve));
  const menu = menuWith('RestartServer S1\nDisconnect S2', () => {
    begin();
    return ended;
  });
  const first = take(menu, '5');
  await begun;
  const refusal = 'the commands after set 1 are running; retry NextIteration afterwards';
  expect(menu.forecast('5')).toEqual({ ok: false, text: refusal });
  expect(await take(menu, '5')).toEqual([expect.stringMatching(/^NextIteration was not run/)]);
  end();
  expect((await first).slice(-2)).toEqual([
    '> Disconnect S2',
    'S2 is cut off from S1, S3, until Connect S2 or the next set.',
  ]);
  expect((await take(menu, '5'))[0]).toBe('Set 2, live S1, S2, S3: 1 transfer');
});

test('a command of the file may name an account with spaces', async () => {
  expect((await take(menuWith('PrintBalance,Alice Smith'), '5')).slice(-3)).toEqual([
    '> PrintBalance "Alice Smith"',
    '  account      balance  home',
    '  Alice Smith       70  S1',
  ]);
});

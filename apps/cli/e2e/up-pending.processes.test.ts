import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { connect } from '@synod/client';
import { until } from '@synod/kernel/testing';
import { Workbench, type Synod } from '../test/workbench.js';

let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
});
afterEach(() => bench.close());

/** S1 waits for 50, and S2 for what S1 owes it. */
const chainedQueues = '1,"(S1, S2, 150)","[S1, S2, S3]"\n,"(S2, S3, 220)",\n';

async function afterFirstSet(file: string): Promise<Synod> {
  await bench.write('file.csv', file);
  const synod = bench.start('up', '--servers', '3', 'file.csv');
  await synod.ask('5');
  return synod;
}

test('the bundled example accounts for all 500 after each set, and ends with nothing pending', async () => {
  const { stdout } = await bench.run('run');
  const sets = stdout.split(/^Set /m).slice(1);
  const terms = sets.map((set) => /500 = (\d+) in these balances\s+\+ (\d+) paid/.exec(set)?.slice(1).join(' + '));
  expect(terms).toEqual(['425 + 75', '405 + 95', '390 + 110', '360 + 140', '490 + 10']);
  expect(sets[2]).toContain('No majority: a new block needs 3 of the 5');
  expect(sets[3]).toContain('3-1 (S2 → S3: 200): insufficient funds: S2 holds 50, 200 needed');
  expect(sets[4]).not.toContain('still pending');
});

test('money is accounted for while its home has missed a block, and after that home has crashed', async () => {
  const synod = await afterFirstSet('1,"(S1, S3, 30)","[S1, S2]"\n,"(S1, S2, 99)",\n2,"(S2, S3, 1)","[S1, S2]"\n');
  expect(synod.stdout).toMatch(/300 = 270 .*\s+\+ 30 in blocks that the payee's home has missed \(30 to S3\)/);
  await synod.ask('CrashServer S3');
  expect(await synod.ask('5')).toMatch(/300 = 169 .*\s+\+ 1 paid .*\s+\+ 30 in blocks .*\s+\+ 100 on crashed servers/);
});

test('a transfer of the menu pays a chain of queues before the next command', async () => {
  const synod = await afterFirstSet(chainedQueues);
  expect(await synod.ask('Transfer S3 S1 50')).toContain('Now paid: S1 → S2: 150  [1-1], S2 → S3: 220  [1-2]');
  expect(await synod.ask('5')).toBe('The only set has been played.');
});

test.each(['local', 'committed'] as const)('a %s transfer of a client pays a chain of queues', async (durability) => {
  const synod = await afterFirstSet(chainedQueues);
  const client = connect(/S1 (\S+),/.exec(synod.stdout)![1]!);
  try {
    await client.ledger.transfer({ from: 'S3', to: 'S1', amount: 50n }, { durability });
    await until(async () => (await synod.ask('5')) === 'The only set has been played.');
    expect(await client.ledger.balance('S2')).toMatchObject({ spendable: 30n, pending: 0 });
  } finally {
    client.close();
  }
});

test('the reason follows the links, and money that was sent meanwhile is collected once they are back', async () => {
  const synod = await afterFirstSet(chainedQueues);
  await synod.ask('Disconnect S3');
  expect(await synod.ask('Disconnect S2')).toContain('No majority');
  await synod.ask('Transfer S3 S1 50');
  expect(await synod.ask('PrintLog S1')).toContain('no majority to collect funds');
  await synod.ask('Connect S2');
  expect(await synod.ask('5')).toContain('1-1 (S1 → S2: 150): insufficient funds: S1 holds 100, 150 needed');
  await synod.ask('Connect S3');
  await until(async () => (await synod.ask('PrintLog S2')).includes('0 pending'));
});

test('a queue that the file funds waits for the next set, although the terminal UI has seen its reason change', async () => {
  await bench.write('file.csv', '1,"(S1, S2, 150)","[S1, S2]"\n,"(S2, S1, 60)",\n');
  const pty = bench.openOn({ columns: 120, rows: 40 }, 'up', '--servers', '4', 'file.csv');
  await pty.shows('4 of 4 up');
  pty.press('5\r');
  await pty.shows('still pending: 1-1');
  pty.press('Connect S3\r');
  await pty.shows('insufficient funds: S1 holds 100, 150 needed');
  pty.press('PrintDB S1\r');
  await pty.shows('S1: 0 blocks');
});

test('a payment that a client causes is announced once, whoever starts its round', async () => {
  const synod = await afterFirstSet(chainedQueues);
  const client = connect(/S1 (\S+),/.exec(synod.stdout)![1]!);
  try {
    await client.ledger.transfer({ from: 'S3', to: 'S1', amount: 50n }, { durability: 'committed' });
    await until(() => synod.stdout.includes('Paid in the background: S2 → S3: 220  [1-2]'));
  } finally {
    client.close();
  }
  expect(await synod.ask('Transfer S3 S1 1')).not.toContain('Now paid');
  expect(announcedIn(synod.stdout)).toEqual(['S1 → S2: 150  [1-1]', 'S2 → S3: 220  [1-2]']);
});

function announcedIn(output: string): string[] {
  return output.match(/(?<=Paid in the background: ).*/g) ?? [];
}

describe('after a resume', () => {
  const up = ['up', '--servers', '3', '--data', 'data'];

  /** Runs the menu on the kept data with all its input at once, and returns its output. */
  async function session(file: string, ...lines: readonly string[]): Promise<string> {
    await bench.write('file.csv', file);
    const synod = bench.start(...up, 'file.csv');
    for (const line of [...lines, 'quit']) synod.type(line);
    await synod.exit;
    return synod.stdout;
  }

  test('queues that the file has funded are paid before the first command', async () => {
    await session(`${chainedQueues},"(S3, S1, 50)",\n`, '5');
    const output = await session(chainedQueues, 'PrintLog S2');
    expect(output).toMatch(/^S2: .*, 0 pending$/m);
    expect(announcedIn(output)).toEqual(['S1 → S2: 150  [1-1]', 'S2 → S3: 220  [1-2]']);
  });

  test('a queue that the menu has funded without a majority is paid, and the terminal UI says so', async () => {
    await session(chainedQueues, 'Transfer S1 S2 150', 'Disconnect S2', 'Disconnect S3', 'Transfer S3 S1 50');
    const pty = bench.openOn({ columns: 80, rows: 24 }, ...up, 'file.csv');
    await pty.shows('3 of 3 up');
    expect(announcedIn(pty.screen.join('\n'))).toEqual(['S1 → S2: 150  [m1]']);
  });

  test('no summary shows the prefix of a run, and Withdraw does not guess between equal ids', async () => {
    const file = '1,"(S2, S3, 290)","[S1, S2, S3]"\n';
    const first = await session(file, 'Transfer S1 S2 250', '5');
    expect(first).toContain('still pending: m1, 1-1\n    m1 (S1 → S2: 250): ');
    const second = await session(file, '5', 'all', 'Withdraw S3 m9');
    expect(second).toContain('1-1 of another run (S2 → S3: 290): insufficient funds');
    expect(second).not.toMatch(/[0-9a-f]{12}\//);
    const third = await session(file, 'Withdraw S2 1-1', 'Withdraw S1 m1');
    expect(third).toMatch(/S2 has 2 pending transfers 1-1; name one in full: [0-9a-f]{12}\/1-1 \(S2 → S3: 290\), /);
    expect(third).toContain('S1 → S2: 250  [m1] is withdrawn');
  });
});

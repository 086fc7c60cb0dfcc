import { describe, expect, test } from '@jest/globals';
import { ByteReader, ByteWriter } from '@synod/kernel';
import { LoneHome, transfer } from '../test/lone-home.js';
import { openingOf, transferCodec, type Transfer } from './transfer.js';

const cy = { id: 'cy', home: 'S1' };
const covered = { type: 'transfer', short: 'queue', durability: 'local', gather: undefined } as const;

function withMemo(id: string, memo: string): Transfer {
  return { ...transfer(id, '1 to S2'), memo };
}

describe('an opening', () => {
  test('is answered by its block, and survives a restart with a balance of 0', () => {
    const home = new LoneHome();
    expect(home.ask({ type: 'open', accounts: [cy] })).toEqual(['write entry 1 open', 'round 1']);
    home.promise('S2');
    expect(home.accept('S2')).toContain('1: opened');
    home.restart();
    expect(home.spendable('cy')).toBe(0n);
    expect(home.ask({ type: 'open', accounts: [cy] })).toEqual(['3: opened']);
  });

  test('loses to an earlier one of the same name', () => {
    const home = new LoneHome();
    home.ask({ type: 'open', accounts: [cy] });
    home.block('S2', [openingOf({ id: 'cy', home: 'S3' })]);
    expect(home.last).toEqual({ type: 'opened', accounts: [{ id: 'cy', home: 'S3' }] });
    home.block('S2', [transfer('t', '5 to cy', 'S2')], [openingOf(cy)]);
    home.ask({ type: 'balance', account: 'cy' });
    expect(home.last).toMatchObject({ balance: { home: 'S3', committed: 5n } });
  });

  test('has an unknown outcome without a majority, and is logged once however often it is repeated', () => {
    const home = new LoneHome();
    home.ask({ type: 'open', accounts: [cy] });
    home.wait(3000);
    expect(home.last).toMatchObject({ error: { code: 'no_quorum', definite: false } });
    home.restart();
    expect(home.ask({ type: 'open', accounts: [cy] }).join()).not.toContain('entry');
  });

  test.each([
    ['', 'S1', 'invalid_argument'],
    ['a/b', 'S1', 'invalid_argument'],
    ['all', 'S1', 'invalid_argument'],
    ['\u001b[2J', 'S1', 'invalid_argument'],
    ['x'.repeat(65), 'S1', 'invalid_argument'],
    ['dee', 'S9', 'unknown_server'],
  ])('of %j at %s is refused, with the others of its call', (id, server, code) => {
    const lines = new LoneHome().ask({ type: 'open', accounts: [cy, { id, home: server }] });
    expect(lines).toEqual([expect.stringContaining(`1: ${code}`)]);
  });

  test('arrives with a snapshot, and is stored', () => {
    const home = new LoneHome();
    home.snapshot('S2', 9, { S1: 100n, S2: 93n, S3: 100n, cy: 7n }, { S2: 9 }, [cy]);
    home.restart();
    expect(home.spendable('cy')).toBe(7n);
  });
});

describe('a transfer to an account that its home does not know', () => {
  test('is executed when the block arrives, before later ones of its sender', () => {
    const home = new LoneHome();
    expect(home.transfer('a', '5 to cy')).toEqual(['round 1']);
    expect(home.transfer('b', '5 to S2')).toEqual([]);
    expect(home.block('S2', [openingOf(cy)])).toEqual(expect.arrayContaining(['1: local 1', '2: local 2']));
  });

  test('is refused only after a round that began later', () => {
    const home = new LoneHome();
    home.transfer('a', '5 to cy');
    expect(home.block('S2', [transfer('t', '1 to S3', 'S2')]).join()).not.toContain('unknown_account');
    home.wait(1200);
    home.transfer('b', '5 to dee');
    const answers = home.promise('S2').filter((line) => line.includes('unknown_account'));
    expect(answers).toEqual(['1: unknown_account: to: there is no account "cy"']);
  });

  test('is not called unknown without a majority, and then holds up no other', () => {
    const home = new LoneHome();
    home.transfer('a', '5 to cy');
    home.transfer('b', '5 to S2');
    expect(home.wait(3000)).toEqual(expect.arrayContaining([expect.stringMatching(/^1: no_quorum/), '2: local 1']));
  });
});

describe('a memo', () => {
  test('is refused, like an opening, until all servers were seen upgraded, and never again', () => {
    let isUpgraded = false;
    const home = new LoneHome({ allUpgraded: () => isUpgraded });
    const refused = [expect.stringMatching(/not_ready: .*new account/)];
    expect(home.ask({ ...covered, transfer: withMemo('a', 'rent') })).toEqual(refused);
    expect(home.ask({ type: 'open', accounts: [cy] })).toEqual(refused);
    isUpgraded = true;
    home.link('S2');
    isUpgraded = false;
    home.restart();
    expect(home.ask({ ...covered, transfer: withMemo('a', 'rent') })).toContain('3: local 1');
  });

  test('is refused with the servers to start, and with an upgrade only when all are connected', () => {
    const home = new LoneHome({ allUpgraded: () => false });
    const refusals = (): string[] => [
      ...home.ask({ ...covered, transfer: withMemo('a', 'rent') }),
      ...home.ask({ type: 'open', accounts: [cy] }),
    ];
    home.link('S2');
    home.link('S3', false);
    const absent = refusals();
    expect(absent).toEqual(Array(2).fill(expect.stringContaining('start or reconnect S3;')));
    expect(absent.join()).not.toMatch(/upgrade|release/);
    home.link('S3');
    expect(refusals()).toEqual(Array(2).fill(expect.stringContaining('upgrade all servers')));
  });

  test('has at most 256 bytes, and belongs to the content of its id', () => {
    const home = new LoneHome();
    expect(home.ask({ ...covered, transfer: withMemo('a', 'é'.repeat(129)) })[0]).toContain('at most 256 bytes');
    expect(home.ask({ ...covered, transfer: withMemo('a', 'é'.repeat(128)) })).toContain('2: local 1');
    expect(home.ask({ ...covered, transfer: withMemo('a', 'other') })[0]).toContain('id_conflict');
  });

  test('and an opening are read as they were written, and other transfers keep their released bytes', () => {
    const bytesOf = (value: Transfer): Uint8Array => {
      const writer = new ByteWriter();
      transferCodec.write(writer, value);
      return writer.finish();
    };
    for (const value of [withMemo('a', 'für'), openingOf(cy)]) {
      expect(transferCodec.read(new ByteReader(bytesOf(value)))).toEqual(value);
    }
    expect(Buffer.from(bytesOf(withMemo('a', ''))).toString('latin1')).toBe('\x01a\x02S1\x02S2\x01');
  });
});

test('a lookup shows the present outcome, and executes nothing', () => {
  const home = new LoneHome();
  const lookup = (): unknown => (home.ask({ type: 'lookup', account: 'S1', id: 'a' }), home.last);
  expect(lookup()).toEqual({ type: 'found', transfer: undefined });
  home.transfer('a', '150 to S2');
  expect(lookup()).toMatchObject({ error: { code: 'not_ready' } });
  home.promise('S2');
  expect(lookup()).toMatchObject({ transfer: { to: 'S2', amount: 150n, status: 'pending' } });
  home.block('S2', [transfer('t', '50 to S1', 'S2')]);
  expect(lookup()).toMatchObject({ transfer: { status: 'consensus', sequence: 1, committed: false } });
});

test('a report lists a bounded number of accounts, and the sums over all', () => {
  const home = new LoneHome();
  home.block(
    'S2',
    Array.from({ length: 150 }, (_, i) => openingOf({ id: `c${i}`, home: 'S1' })),
  );
  home.block('S2', [transfer('t', '30 to c149', 'S2')]);
  home.transfer('a', '10 to S3', { from: 'c149' });
  for (let start = 0; start < 2; start++) {
    home.ask({ type: 'own' });
    expect(home.last).toMatchObject({
      own: { length: 101 },
      totals: { accounts: 151, committed: 130n, spendable: 120n },
    });
    home.restart();
  }
});

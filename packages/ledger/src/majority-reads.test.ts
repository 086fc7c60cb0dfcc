import { describe, expect, test } from '@jest/globals';
import { makeBlock } from '@synod/paxos';
import { LoneHome, transfer } from '../test/lone-home.js';
import { genesis } from './simulation/simulated-bank.js';
import { transferCodec } from './transfer.js';

const statement = { type: 'statement', account: 'S1', after: 0, limit: 10 } as const;
const payment = transfer('order', '5 to S1', 'S2');
const ballot = { round: 1, server: 'S2' };
const first = { height: 1, previous: genesis, ballot };
const undecided = makeBlock({ ...first, entries: [{ owner: 'S2', sequence: 1, value: payment }] }, transferCodec);

/** A home with a transfer in its log, which no read may gather. */
function linkedHome(): LoneHome {
  const home = new LoneHome();
  home.link('S2');
  home.transfer('own', '1 to S3');
  return home;
}

function expectStatement(home: LoneHome, ids: string[], confirmed: boolean): void {
  home.wait(5);
  expect(home.last).toMatchObject({ type: 'statement', movements: ids.map((id) => ({ id })), confirmed });
}

describe('a statement', () => {
  test('is confirmed by a majority without a write or a round', () => {
    const home = linkedHome();
    expect([...home.ask(statement), ...home.wait(100), ...home.answerPoll('S2')]).toEqual([]);
    expectStatement(home, [], true);
  });

  test('waits for a block that a peer has committed', () => {
    const home = linkedHome();
    home.ask(statement);
    home.answerPoll('S2', { height: 1 });
    expect(home.wait(1000)).toEqual([]);
    home.block('S2', [payment]);
    expectStatement(home, ['order'], true);
  });

  test('finishes a block that a peer has only accepted, and gathers nothing after it', () => {
    const home = linkedHome();
    home.ask(statement);
    home.answerPoll('S2', { hasAccepted: true });
    expect(home.wait(200)).toEqual(['round 1']);
    home.promiseWith('S2', { accepted: { ballot, block: undecided } });
    // A round that gathers would be followed by another one for this request.
    const accepted = { type: 'accepted', ballot: { round: 1, server: 'S1' }, height: 1, asked: 7, more: true } as const;
    expect(home.deliver('S2', accepted)).toEqual([expect.stringContaining('block 1')]);
    expectStatement(home, ['order'], true);
    expect(home.wait(5000)).toEqual([]);
  });

  test('finishes a block that only its home has accepted', () => {
    const home = linkedHome();
    home.deliver('S3', { type: 'accept', ballot: { round: 1, server: 'S3' }, height: 1, block: undecided });
    home.ask(statement);
    home.answerPoll('S2');
    expect(home.wait(1100)).toEqual(['round 2']);
    home.promise('S2');
    home.accept('S2');
    expectStatement(home, ['order'], true);
  });

  test('is confirmed by the promises of peers that answer no poll, and their logs stay where they are', () => {
    const home = linkedHome();
    home.ask(statement);
    expect(home.wait(200)).toEqual(['round 1']);
    home.promise('S2', payment);
    expectStatement(home, [], true);
    expect(home.sent.filter(({ type }) => type === 'accept')).toEqual([]);
    expect(home.sent.filter(({ type }) => type === 'withdraw')).toMatchObject([{ survey: undefined }, {}]);
  });

  test('does not let its round pass for an empty one, in which a short transfer would be rejected', () => {
    const home = linkedHome();
    home.ask(statement);
    home.wait(200);
    home.transfer('short', '103 to S3', { short: 'reject' });
    expect(home.promise('S2', payment)).toEqual(['round 2']);
    home.promise('S2', payment);
    expect(home.accept('S2')).toContain('3: consensus 2');
  });

  test('does not rely on answers to a poll that began before it', () => {
    const home = linkedHome();
    home.ask(statement);
    const { poll } = home;
    home.ask(statement);
    home.answerPoll('S2');
    home.answerPoll('S2', { poll });
    expect(home.wait(50)).toEqual(['2: statement']);
    home.answerPoll('S2');
    expect(home.wait(50)).toEqual(['3: statement']);
  });

  test('does not rely on promises of a round that began before it', () => {
    const home = linkedHome();
    home.transfer('short', '200 to S3', { short: 'reject' });
    home.ask(statement);
    home.promise('S2');
    expect(home.wait(50)).toEqual([]);
  });

  test('does not rely on the answer of a disk that turns out to be replaced', () => {
    const home = linkedHome();
    home.deliver('S2', { type: 'accept', ballot, height: 1, block: undecided });
    home.ask(statement);
    home.answerPoll('S3');
    const change = { server: 'S3', disk: '0123456789abcdef', address: 'elsewhere:1' };
    const blocks = [makeBlock({ ...first, entries: [], change }, transferCodec)];
    home.deliver('S2', { type: 'blocks', ballot, height: 1, blocks });
    expect(home.wait(50)).toEqual([]);
  });

  test('is answered unconfirmed after 2 s without a majority, or sooner if the caller cannot wait', () => {
    const home = new LoneHome();
    home.ask(statement);
    home.ask({ ...statement, waitMs: 300 });
    expect(home.wait(1999)).toEqual(['2: statement']);
    expect(home.wait(5)).toEqual(['1: statement']);
    expectStatement(home, [], false);
  });

  test('waits longer while blocks arrive', () => {
    const home = linkedHome();
    home.ask(statement);
    home.answerPoll('S2', { height: 2 });
    home.wait(1500);
    home.block('S2', [payment]);
    expect(home.wait(1500)).toEqual([]);
    home.block('S2', [transfer('next', '1 to S1', 'S2')]);
    expectStatement(home, ['order', 'next'], true);
  });

  test('needs no peer in a ledger of one server', () => {
    const home = new LoneHome({ servers: 1 });
    home.ask(statement);
    expectStatement(home, [], true);
  });
});

test('a replacement answers no poll before it is admitted', () => {
  const home = new LoneHome({ known: false, replacement: true });
  home.deliver('S2', { type: 'status', ballot, height: 0, hash: genesis, poll: 1 });
  expect(home.sent).toEqual([]);
});

describe.each([
  statement,
  { type: 'balance', account: 'S1' } as const,
  { type: 'lookup', account: 'S1', id: 'own' } as const,
])('a $type that requires a majority', (read) => {
  test('fails without one', () => {
    const home = linkedHome();
    home.ask({ ...read, requireMajority: true });
    expect(home.wait(2100)).toContainEqual(expect.stringMatching(/^2: no_quorum: no majority confirmed/));
  });

  test('shows the blocks that the home lacked', () => {
    const home = linkedHome();
    home.ask({ ...read, requireMajority: true });
    home.answerPoll('S2', { height: 1 });
    home.block('S2', [payment], [transfer('own', '1 to S3')]);
    home.wait(5);
    const expected = {
      statement: { movements: [{ id: 'own' }, { id: 'order' }] },
      balance: { balance: { committed: 104n } },
      lookup: { transfer: { committed: true } },
    };
    expect(home.last).toMatchObject(expected[read.type]);
  });
});

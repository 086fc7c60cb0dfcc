// What each lesson says at a stop must be what the run shows there.
import { expect, test } from '@jest/globals';
import { patched, playLesson } from '../../test/patched.js';
import { answerAt, heights, lastFrame, messagesOf, perform, row } from '../../test/reading.js';
import { Run } from '../run/run.js';
import type { RuleName } from '../run/script.js';
import { traceOf } from '../run/trace.js';
import { payableTransfer } from '../ui/advice.js';
import { Director } from './lesson.js';
import { course, lessonOn, lessons, numberOf, placeOf } from './lessons.js';

async function lesson(number: number) {
  const { run, moments } = await playLesson(number);
  const stop = (title: string) => {
    const { time, message } = moments.find((moment) => moment.title === title)!;
    return { ...run.recording.frameAt(time), time, message: run.recording.message(message ?? 0)! };
  };
  return { run, stop, moments };
}

test.each(lessons.map(({ title }, index): [number, string] => [index + 1, title]))(
  'lesson %i, "%s", has its stops in order, and its script replays it',
  async (number) => {
    const { run, moments } = await playLesson(number);
    const times = moments.map(({ time }) => time);
    expect(times).toEqual([...new Set(times)].sort((a, b) => a - b));
    expect(times.length).toBeGreaterThanOrEqual(3);
    expect(run.violation !== undefined).toBe(number === 8 || run.setup.rulesOff !== undefined);
    expect(traceOf(await patched.Run.replay(run.script))).toBe(traceOf(run));
  },
);

// An address holds a lesson's number, a time and a message's id, so these must stay what they are.
test.each([
  [1, 'A shortage starts a round', [1500.01, 1500.02, 1602.18]],
  [2, 'Two proposers duel', [1500.01, 1602.18, 1705.11, 1705.12]],
  [3, 'The proposer dies after one accept', [1500.01, 1602.18, 1641.6, 1653.3, 1705, 1733.02, 1867.47]],
  [4, 'A minority cannot commit', [1500.01, 2000.01, 2102.94, 2135.05, 2135.06, 4105.28]],
  [5, 'A silent node does not stop a read', [1500.01, 1658.86, 1658.87]],
  [
    6,
    'A read imposes what it has found',
    [1500.01, 1652.58, 1659.92, 1659.93, 1659.94, 1659.95, 1754.92, 1854.93, 1883.38],
  ],
  [7, 'A leader fails, and another takes over', [1500.01, 1617.71, 1634.95, 2460.52]],
  [8, 'A disk that lies breaks an invariant', [1500.01, 2000.01, 2102.83]],
])('a shared address of lesson %i opens "%s", with its actions at the same times', async (number, title, times) => {
  const { run } = await lesson(number);
  expect([lessons[number - 1]!.title, run.script.actions.map(({ at }) => at)]).toEqual([title, times]);
});

test('the course has each lesson once, and begins with the one for beginners', () => {
  expect(course).toEqual([9, 1, 2, 3, 4, 12, 13, 14, 15, 16, 17, 10, 5, 6, 18, 19, 7, 11, 8]);
  expect(course.map(placeOf).join(' ')).toBe('1 2 3 4 5 6a 6b 7a 7b 8a 8b 9 10 11 12a 12b 13 14 15');
});

// Links hold these names, so they must stay what they are.
test('each lesson has the name and the number by which links open it', () => {
  const names =
    `shortage duel dying-proposer minority silent-node imposing-read failover lying-disk first-round first-token
    isolated-leader adopt-block adopt-block-off keep-promise keep-promise-off store-promise store-promise-off write-back
    write-back-off`.split(/\s+/);
  expect(names.map(numberOf)).toEqual(lessons.map((_, index) => index + 1));
  expect(placeOf(numberOf(6))).toBe('11');
  expect(() => numberOf('gravity')).toThrow('There is no lesson gravity. The lessons are first-round, shortage,');
});

test('the first lesson commits its first block with two of three servers', async () => {
  const { stop } = await lesson(9);
  const waiting = stop('Blocks form a chain');
  expect([row(waiting, 'Local log'), heights(waiting), waiting.servers[2]!.state]).toEqual([
    ['', 'S2 → S1: 60', ''],
    [0, 0, 0],
    'down',
  ]);
  expect(row(stop('A majority promises'), 'Promised')).toEqual(['(1, S1)', '(1, S1)', '']);
  const vote = 'block 1 under (1, S1)';
  expect(row(stop('S1 proposes a block'), 'Accepted')).toEqual([vote, '', '']);
  for (const title of ['A majority chooses the block', 'No other block can be chosen'])
    expect([row(stop(title), 'Accepted'), heights(stop(title))]).toEqual([
      [vote, vote, ''],
      [0, 0, 0],
    ]);
  expect([heights(stop('The block is committed')), row(stop('The block is committed'), 'Local log')[0]]).toEqual([
    [1, 1, 0],
    'S1 → S3: 150',
  ]);
  expect(heights(stop('S3 catches up'))).toEqual([1, 1, 1]);
});

test('no stop of the first lesson brings two new ideas, and each row appears with its idea', async () => {
  const { moments } = await lesson(9);
  const firstWith = (words: string) => moments.findIndex(({ text }) => text.includes(words));
  const ideas = [
    'consensus',
    'majority',
    'has crashed',
    'local log',
    'block',
    'chain',
    'round',
    'ballot',
    'promise',
    'report',
    'accept',
    'chosen',
    'commit',
    'diagram',
    'restarted',
    'pending',
  ];
  expect(ideas.filter((idea) => firstWith(idea) < 0)).toEqual([]);
  expect(ideas.filter((idea, index) => index > 0 && firstWith(idea) <= firstWith(ideas[index - 1]!))).toEqual([]);
  const firstRow = (name: string) => moments.findIndex(({ stage }) => stage?.rows.includes(name));
  expect(['Local log', 'Chain', 'Promised', 'Accepted', 'Pending'].map(firstRow)).toEqual(
    ['local log', 'chain', 'promise', 'accept', 'pending'].map(firstWith),
  );
  expect(moments.findIndex(({ stage }) => stage?.showsDiagram)).toBe(firstWith('diagram'));
});

test('the first lesson ends with all the money in the circles, and with nothing that waits', async () => {
  const { stop } = await lesson(9);
  const end = stop('Now try it yourself');
  expect(end.servers.map(({ disk }) => disk.balance)).toEqual([10n, 40n, 250n]);
  expect(row(end, 'Local log')).toEqual(['', '', '']);
  expect(row(end, 'Pending')).toEqual(['', '', '']);
  const delivered = stop('Each block takes a new round');
  expect(row(delivered, 'Chain')).toEqual(Array(3).fill('#1 S2 → S1: 60, #2 S1 → S3: 150'));
  expect(row(delivered, 'Local log')).toEqual(['', '', '']);
  expect(row(stop('Without the money, a payment waits'), 'Pending')).toEqual(['', '', 'S3 → S2: 280']);
});

test('the first lesson shows the balances and the block that its stops speak of, in at most 60 words each', async () => {
  const { stop, moments } = await lesson(9);
  const balancesAt = (title: string) => stop(title).servers.map(({ disk }) => disk.balance);
  expect(balancesAt('Why servers must agree')).toEqual([100n, 100n, 100n]);
  expect(balancesAt('A payment begins in a local log')).toEqual([100n, 40n, 100n]);
  expect(balancesAt('The block is committed')).toEqual([10n, 40n, 100n]);
  expect(row(stop('The block is committed'), 'Chain')[0]).toBe('#1 S2 → S1: 60');
  expect(moments.filter(({ text }) => text.split(/\s+/).length > 60)).toEqual([]);
});

test.each([9, 1, 2, 3, 4])('after lesson %i, the preset transfer is paid, and so is the next', async (number) => {
  const { run } = await lesson(number);
  for (let count = 0; count < 2; count++) {
    const preset = payableTransfer(lastFrame(run).servers);
    await perform(run, [preset]);
    expect(answerAt(lastFrame(run), preset.from)).toBe('paid without a round');
  }
});

test('a lesson fails if a moment that it waits for does not occur', async () => {
  const director = new Director(new Run({ system: 'bank', servers: 3, seed: 1 }));
  await expect(director.sent({ type: 'prepare' })).rejects.toThrow('waited in vain until a prepare is sent');
});

test('a shortage starts a round, which gathers the payments of all servers', async () => {
  const { run, stop } = await lesson(1);
  const paid = stop('Paying needs no message');
  expect(row(paid, 'Local log')).toEqual(['', 'S2 → S1: 30', 'S3 → S1: 45']);
  expect(row(paid, 'Balances')[0]).toBe('S1 100, S2 100, S3 100');
  expect(messagesOf(run, 'prepare').map(({ from, sentAt }) => [from, sentAt > paid.time])).toEqual([
    ['S1', true],
    ['S1', true],
  ]);
  expect(stop('One block holds everybody’s payments').message.contents().join()).toMatch(/S2 → S1: 30.*S3 → S1: 45/);
  const chosen = stop('A majority chooses the block');
  expect([answerAt(chosen, 'S1'), heights(chosen)]).toEqual(['waits for the answer', [0, 0, 0]]);
  const end = stop('Now S1 can pay');
  expect(answerAt(end, 'S1')).toBe('paid after a round');
  expect(heights(end)).toEqual([1, 1, 1]);
  expect(row(end, 'Local log')).toEqual(['S1 → S2: 150', '', '']);
  expect(row(end, 'Balances')[0]).toBe('S1 25, S2 70, S3 55');
});

test('of two proposers, the lower ballot gives up, and one block serves both', async () => {
  const { run, stop } = await lesson(2);
  expect(row(stop('S1 and S3 are both short'), 'Promised')).toEqual(['(1, S1)', '', '(1, S3)']);
  const toS2 = messagesOf(run, 'prepare').filter(
    ({ to, end }) => to === 'S2' && end && end.time <= stop('S2 promises twice').time,
  );
  expect(toS2.map(({ end }) => end!.sentence.slice(0, 26))).toEqual([
    'S2 promised ballot (1, S1)',
    'S2 promised ballot (1, S3)',
  ]);
  expect(row(stop('S2 promises twice'), 'Promised')[1]).toBe('(1, S3)');
  expect(stop('The lower ballot loses').message.end!.sentence).toBe(
    'S1 gave up ballot (1, S1), because S3 has promised ballot (1, S3).',
  );
  const end = stop('One block serves both');
  expect([answerAt(end, 'S1'), answerAt(end, 'S3'), Math.max(...heights(end))]).toEqual([
    'paid after a round',
    'paid after a round',
    1,
  ]);
  expect(new Set(messagesOf(run, 'accept').map(({ from }) => from))).toEqual(new Set(['S3']));
});

test('the next proposer finishes the block of one that died after one accept', async () => {
  const { stop } = await lesson(3);
  const death = stop('S1 dies in the middle of its round');
  expect(death.servers[0]!.state).toBe('down');
  expect(row(death, 'Accepted')).toEqual(['block 1 under (1, S1)', 'block 1 under (1, S1)', '']);
  expect(heights(death)).toEqual([0, 0, 0]);
  expect(row(stop('S3 starts a round of its own'), 'Promised')[1]).toBe('(2, S3)');
  expect(stop('S3 must finish the block of S1').message.end!.sentence).toMatch(
    /^S3 proposed the block of ballot \(1, S1\) unchanged/,
  );
  for (const { disk } of stop('S1 returns, and finds its own block').servers) {
    const blocks = disk.fields.Chain!.map(({ detail }) => detail);
    expect(blocks).toEqual([
      'ballot (1, S1), 1 entry: S2 → S1: 60',
      expect.stringMatching(/S3\), 1 entry: S3 → S2: 10$/),
    ]);
  }
});

test('a minority commits nothing while the majority does, and catches up later', async () => {
  const { stop } = await lesson(4);
  expect(stop('S1 reaches only S2').message.end!.sentence).toContain('2 promises so far');
  expect(heights(stop('The majority goes on'))).toEqual([0, 0, 1, 1, 1]);
  const waiting = stop('The minority gives up for now');
  expect([heights(waiting), row(waiting, 'Pending')[0]]).toEqual([[0, 0, 1, 1, 1], 'S1 → S3: 130']);
  const end = stop('All chains are equal again');
  expect([heights(end), new Set(row(end, 'Chain')).size]).toEqual([[2, 2, 2, 2, 2], 1]);
  expect(answerAt(end, 'S1')).toBe('paid after waiting for money');
});

test('a read that has asked a silent server ends with another majority', async () => {
  const { run, stop } = await lesson(5);
  const asked = stop('The first write asks first');
  expect(messagesOf(run, 'read').filter(({ sentAt }) => sentAt < asked.time)).toHaveLength(2);
  expect(row(asked, 'Tag of 101')).toEqual(['', '', '']);
  const silence = stop('S3 falls silent');
  expect([silence.message.end!.isLost, answerAt(silence, 'S2')]).toEqual([true, 'waits for the answer']);
  const end = stop('Any majority will do');
  expect(end.servers[2]!.isSilent).toBe(true);
  expect(answerAt(end, 'S2')).toBe('"abc", tag (1, S1), final x=15 (hash 902613196918738813)');
});

test('a read returns an unfinished write only after imposing it, so that a later read finds it too', async () => {
  const { run, stop } = await lesson(6);
  const written = stop('All five hold "old"');
  const readsOfWriter = messagesOf(run, 'read').filter(({ from }) => from === 'S1');
  expect(new Set(readsOfWriter.map(({ sentAt }) => sentAt)).size).toBe(2);
  expect(readsOfWriter.filter(({ sentAt }) => sentAt > written.time)).toEqual([]);
  expect(new Set(row(written, 'Tag of 101'))).toEqual(new Set(['(1, S1)']));
  const halfway = ['(2, S1)', '(2, S1)', '(1, S1)', '(1, S1)', '(1, S1)'];
  expect(row(stop('The writer dies halfway'), 'Tag of 101')).toEqual(halfway);
  const found = stop('A read finds "new" on one server');
  expect([row(found, 'Tag of 101'), answerAt(found, 'S2')]).toEqual([halfway, 'waits for the answer']);
  const returned = stop('Only now does the read return');
  expect(answerAt(returned, 'S2')).toMatch(/^"new"/);
  expect(
    row(returned, 'Tag of 101')
      .slice(1)
      .filter((tag) => tag === '(2, S1)').length,
  ).toBeGreaterThanOrEqual(3);
  const end = stop('A later read agrees');
  expect(end.servers.map(({ state }) => state)).toEqual(['down', 'down', 'running', 'running', 'running']);
  expect(answerAt(end, 'S5')).toMatch(/^"new"/);
});

test('another leader takes over, and commits the open command once', async () => {
  const { run, stop } = await lesson(7);
  const first = run.recording.frames[0]!.servers.findIndex(({ role }) => role === 'leader');
  expect(heights(stop('One round trip commits a command'))).toEqual([1, 1, 1]);
  const death = stop('The leader dies');
  expect([death.servers[first]!.state, heights(death)]).toEqual(['down', [1, 1, 1]]);
  const end = stop('The old leader returns as a follower');
  const leaders = end.servers.filter(({ role }) => role === 'leader');
  expect(leaders).toHaveLength(1);
  expect(end.servers[first]!.role).toBe(`follows ${leaders[0]!.id}`);
  expect(row(end, 'Commands')).toEqual(['x = 1, x = 2', 'x = 1, x = 2', 'x = 1, x = 2']);
});

test('a disk that lies loses a confirmed payment, and the audit finds that at the crash', async () => {
  const { stop } = await lesson(8);
  const paid = stop('S1 says that it has paid');
  expect([answerAt(paid, 'S1'), paid.violation]).toEqual(['paid without a round', undefined]);
  const { violation, time } = stop('A crash loses the payment');
  expect(violation).toMatchObject({
    time,
    server: 'S1',
    what: expect.stringContaining('was acknowledged, and is in no block'),
  });
});

test('the first lesson on tokens repairs an old copy by a read, whose write-back is called impose', async () => {
  const { run, stop, moments } = await lesson(10);
  const copiesAt = (title: string) => stop(title).servers.map(({ disk }) => disk.copies!.get('101'));
  const red = { name: '"red"', tag: '(1, S1)' };
  const blue = { name: '"blue"', tag: '(2, S1)' };
  expect(copiesAt('A write goes to all servers')).toEqual([red, undefined, undefined]);
  expect(copiesAt('Each value has a tag')).toEqual([red, red, red]);
  expect(copiesAt('One copy is out of date')).toEqual([blue, blue, red]);
  expect(copiesAt('The read writes back')).toEqual([blue, blue, blue]);
  expect(answerAt(stop('The read writes back'), 'S3')).toBe('waits for the answer');
  expect(answerAt(stop('The client gets "blue"'), 'S3')).toMatch(/^"blue"/);
  const names = new Set(messagesOf(run, 'write').map(({ from, name }) => `${from} ${name}`));
  expect(names).toEqual(new Set(['S1 write', 'S3 impose']));
  expect(moments.filter(({ text }) => text.split(/\s+/).length > 60)).toEqual([]);
});

test('a leader in a minority commits nothing, and its command follows that of the new leader', async () => {
  const { stop } = await lesson(11);
  const leadersAt = (title: string) => stop(title).servers.flatMap(({ id, role }) => (role === 'leader' ? id : []));
  const [first = ''] = leadersAt('The cluster splits');
  const outvoted = stop('Two votes commit nothing');
  expect([row(outvoted, 'Accepted').filter(Boolean).length, leadersAt('Two votes commit nothing')]).toEqual([2, []]);
  const split = stop('Only the majority commits');
  expect(row(split, 'Commands').toSorted()).toEqual(['', '', 'x = 2', 'x = 2', 'x = 2']);
  expect([row(split, 'Accepted').filter(Boolean).length, answerAt(split, first)]).toEqual([2, 'waits for the answer']);
  const end = stop('The old leader follows the new one');
  expect([row(end, 'Commands'), answerAt(end, first)]).toEqual([Array(5).fill('x = 2, x = 1'), 'committed by block 2']);
});

test('a paused leader and its successor both believe that they lead, until the paused one resumes', async () => {
  const { stop } = await lesson(11);
  const leadersAt = (title: string) => stop(title).servers.filter(({ role }) => role === 'leader');
  expect(leadersAt('Two servers believe that they lead')).toMatchObject([
    { id: 'S4', state: 'paused' },
    { id: 'S5', state: 'running' },
  ]);
  expect(
    row(stop('Two servers believe that they lead'), 'Promised').filter((ballot) => ballot === '(3, S5)'),
  ).toHaveLength(4);
  expect(leadersAt('The higher ballot wins')).toMatchObject([{ id: 'S5' }]);
  expect(row(stop('The higher ballot wins'), 'Commands')).toEqual(Array(5).fill('x = 2, x = 1, x = 3'));
});

/** The two runs of the lesson on a rule, after a check that they differ in nothing but the switch. */
async function bothRuns(rule: RuleName) {
  const kept = await lesson(lessonOn(rule));
  const broken = await lesson(lessonOn(rule) + 1);
  expect(broken.run.setup).toEqual({ ...kept.run.setup, rulesOff: [rule] });
  const kindsOf = ({ script }: Run) => script.actions.map(({ action }) => ({ ...action, message: undefined }));
  const faults = kindsOf(broken.run);
  expect(kindsOf(kept.run).slice(0, faults.length)).toEqual(faults);
  return { kept, broken };
}

test.each([
  ['adopt-block', '#1 S1 → S2: 10'],
  ['keep-promise', '#1 S3 → S2: 20'],
  ['store-promise', '#1 S3 → S2: 20'],
] as const)('the chains agree with the rule %s, and without it the lesson names both blocks', async (rule, agreed) => {
  const { kept, broken } = await bothRuns(rule);
  const [atS1, , atS3] = row(kept.stop('The chains agree, and the invariants hold'), 'Chain');
  expect([atS1, atS3, kept.run.violation]).toEqual([agreed, agreed, undefined]);
  const fork = broken.stop('Two different blocks are committed');
  expect(row(fork, 'Chain')).toEqual(['#1 S1 → S2: 10', '', '#1 S3 → S2: 20']);
  expect(fork.violation).toMatchObject({ time: fork.time, check: expect.stringMatching(/^All chains agree/) });
  expect(fork.violation!.what).toMatch(/S3 → S2: 20.*S1 → S2: 10/s);
  expect(broken.moments.at(-1)!.text).toContain('“S1 → S2: 10” at S1, but “S3 → S2: 20” at S3');
});

test.each(['keep-promise', 'store-promise'] as const)(
  'S2 refuses the block of (1, S1) after promising (2, S3) only with the rule %s',
  async (rule) => {
    const { kept, broken } = await bothRuns(rule);
    for (const { stop } of [kept, broken]) {
      const votes = row(stop('S2 promises a higher ballot'), 'Accepted');
      expect(votes).toEqual(['block 1 under (1, S1)', '', 'block 1 under (2, S3)']);
    }
    const refusal = kept.stop('S2 refuses the older block');
    expect([row(refusal, 'Promised')[1], heights(refusal)]).toEqual(['(2, S3)', [0, 0, 0]]);
    const breach = broken.stop('S2 accepts the older block');
    expect([row(breach, 'Accepted')[1], heights(breach)]).toEqual(['block 1 under (1, S1)', [1, 0, 0]]);
  },
);

test.each(['keep-promise', 'store-promise'] as const)(
  'the lesson on %s speaks of a higher ballot at S1 exactly where the table shows one',
  async (rule) => {
    const title = 'S2 accepts the block of S3';
    for (const { stop, moments } of Object.values(await bothRuns(rule))) {
      const { text } = moments.find((moment) => moment.title === title)!;
      const isOutranked = row(stop(title), 'Promised')[0] === '(3, S1)';
      expect(text.includes('S1 has moved on to a higher ballot')).toBe(isOutranked);
    }
  },
);

test('a promise that is not written is shown in memory until the crash, and a written one only on the disk', async () => {
  const { kept, broken } = await bothRuns('store-promise');
  const inMemoryAt = (title: string) => broken.stop(title).servers.map(({ unwrittenPromise }) => unwrittenPromise);
  expect(inMemoryAt('S2 promises a higher ballot')).toEqual(['(1, S1)', '(2, S3)', '(2, S3)']);
  expect(inMemoryAt('S2 restarts, and has forgotten')).toEqual(['(1, S1)', undefined, '(2, S3)']);
  const keptViews = kept.run.recording.frames.flatMap(({ servers }) => servers);
  expect(keptViews.filter(({ unwrittenPromise }) => unwrittenPromise)).toEqual([]);
});

test('a later read returns "new" too with the write-back, and "old" without it', async () => {
  const { kept, broken } = await bothRuns('write-back');
  const answersIn = ({ run }: typeof kept) => ['S1', 'S3'].map((id) => answerAt(lastFrame(run), id)!.slice(0, 5));
  expect([answersIn(kept), kept.run.violation]).toEqual([['"new"', '"new"'], undefined]);
  expect(answersIn(broken)).toEqual(['"new"', '"old"']);
  expect(broken.run.violation!.check).toBe('All reads and writes are linearizable');
  expect(row(broken.stop('A first read returns "new"'), 'Tag of 101')).toEqual(['(2, S1)', '(1, S1)', '(1, S1)']);
  expect(broken.moments.at(-1)!.text).toContain('returned "new", but this later one returns "old"');
});

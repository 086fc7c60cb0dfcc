// Why each rule exists. One script makes two runs: with the rule, and then with that rule switched off.
import type { NodeId } from '@synod/kernel';
import type { Action, RuleName, Setup } from '../run/script.js';
import { transfer } from './bank-lessons.js';
import type { Director, Lesson } from './lesson.js';
import { read, write } from './token-lessons.js';

interface RuleLesson extends Omit<Lesson, 'name' | 'direct' | 'rule'> {
  readonly rule: RuleName;
  readonly direct: (director: Director, hasRule: boolean) => Promise<void>;
}

function bothWays({ title, setup, rule, rows, direct }: RuleLesson): readonly [Lesson, Lesson] {
  return [
    { name: rule, title: `${title}: with the rule`, setup, rule, rows, direct: (director) => direct(director, true) },
    {
      name: `${rule}-off`,
      title: `${title}: without it`,
      setup: { ...setup, rulesOff: [rule] },
      rule,
      rows,
      direct: (director) => direct(director, false),
    },
  ];
}

const bank: Setup = { system: 'bank', servers: 3, seed: 1 };
const bankRows = ['Promised', 'Accepted', 'Chain', 'Local log'];

/** Cuts one server off, and reconnects the others. */
function isolate(server: NodeId): Action {
  return { type: 'split', group: [server] };
}

export const adoptedBlock = bothWays({
  title: 'Adopt an accepted block',
  setup: bank,
  rule: 'adopt-block',
  rows: bankRows,
  async direct(director, hasRule) {
    director.stop(
      hasRule ? 'The rule: adopt an accepted block' : 'Now a proposer ignores accepted blocks',
      hasRule
        ? 'If a promise reports an accepted block, the proposer must propose that block instead of its own. Why give way? Watch one run with this rule, and then the same faults without it.'
        : 'A proposer should adopt a block that a promise reports as accepted. In this run it always proposes its own. The payments and the faults are the same as with the rule.',
    );
    await payAndPropose(director);
    await director.stored('block 1', ['S1']);
    await director.act(isolate('S1'));
    director.stop(
      'S1 commits, and is cut off',
      'S1 and S2 have accepted a block with the payment of 10. They are a majority, so S1 has committed it as block 1. It is cut off before it can say so. S3 has heard nothing.',
    );
    await director.calm();
    await director.act(transfer('S3', 'S2', 150));
    const promise = await director.ended({ type: 'promise', from: 'S2', says: 'proposed' });
    director.stop(
      hasRule ? 'S3 adopts the block of S1' : 'S3 ignores the report',
      hasRule
        ? 'S3 starts a round for block 1, and S2 reports the block that it has accepted. S3 cannot tell whether S1 has committed that block. It may have, so S3 proposes it unchanged. Its own payment of 20 must wait for block 2.'
        : 'S3 starts a round for block 1, and S2 reports the block that it has accepted. S3 ignores that, and proposes its own payment of 20. Its ballot is the highest, so S2 has no reason to refuse.',
      promise,
    );
    await director.stored('block 1', ['S3']);
    if (!hasRule)
      return showFork(director, 'The report of S2 was the only way for S3 to learn that a block was already chosen.');
    showAgreement(director, 'They never heard from each other. The report of S2 carried the decision across.');
  },
});

export const keptPromise = bothWays({
  title: 'Keep a promise',
  setup: bank,
  rule: 'keep-promise',
  rows: bankRows,
  async direct(director, hasRule) {
    director.stop(
      hasRule ? 'The rule: keep a promise' : 'Now an acceptor ignores its promise',
      hasRule
        ? 'An acceptor that has promised a ballot must refuse the blocks of all lower ballots. Why refuse a good block? Watch one run with this rule, and then the same faults without it.'
        : 'An acceptor that has promised a ballot should refuse the blocks of all lower ballots. In this run it accepts them. The payments and the faults are the same as with the rule.',
    );
    await proposeTwoBlocks(director);
    await resendOlderBlock(director, hasRule, 'in spite of its promise');
    await finishNewerBlock(director, hasRule);
    if (!hasRule)
      return showFork(director, 'S3 relied on the promise of S2, and S2 broke it by accepting the older block.');
    showAgreement(director, 'S3 relied on the report that S2 had accepted nothing. The promise kept that report true.');
  },
});

export const storedPromise = bothWays({
  title: 'Write a promise to disk',
  setup: bank,
  rule: 'store-promise',
  rows: bankRows,
  async direct(director, hasRule) {
    director.stop(
      hasRule ? 'The rule: write a promise to disk' : 'Now a promise is only in memory',
      hasRule
        ? 'An acceptor must write its promise to disk before it sends it. Why wait for a slow disk? Watch one run with this rule, and then the same faults without it.'
        : 'An acceptor should write its promise to disk before it sends it. In this run it keeps it only in memory, as the row Promised will show. The payments and the faults are the same as with the rule.',
    );
    await proposeTwoBlocks(director);
    await director.act({ type: 'crash', server: 'S2' });
    await director.calm();
    await director.act({ type: 'restart', server: 'S2' });
    director.stop(
      hasRule ? 'S2 restarts, and remembers' : 'S2 restarts, and has forgotten',
      hasRule
        ? 'S2 has crashed and restarted, so its memory is gone. But it finds the promise to S3 on its disk, in the row Promised.'
        : 'S2 has crashed and restarted, so its memory is gone, and with it the promise to S3. Its row Promised is empty again. S3 cannot know that, and still relies on it.',
    );
    await resendOlderBlock(director, hasRule, 'because it knows of no promise');
    await finishNewerBlock(director, hasRule);
    if (!hasRule) return showFork(director, 'S3 relied on the promise of S2. A forgotten promise is a broken one.');
    showAgreement(director, 'S3 relied on the promise of S2, and the disk made that promise outlast the crash.');
  },
});

/** S1 and S3 each get a payment for a block of their own. S1 then starts a round that S3 does not hear of. */
async function payAndPropose(director: Director): Promise<void> {
  await director.act(isolate('S3'), transfer('S1', 'S2', 10), transfer('S3', 'S2', 20));
  await director.calm();
  director.stop(
    'Two payments compete for block 1',
    'S1 has paid 10 and S3 has paid 20, each in its local log. They cannot reach each other. When asked to pay 150, each will be short, and propose its earlier payment as block 1. Each needs the vote of S2.',
  );
  await director.act(transfer('S1', 'S2', 150));
}

/** Ends when S2 has promised to both proposers, and has received the block of neither. */
async function proposeTwoBlocks(director: Director): Promise<void> {
  await payAndPropose(director);
  const [older] = await director.sent({ type: 'accept', from: 'S1', to: 'S2' });
  await director.letTravel();
  await director.act(isolate('S1'));
  director.stop(
    'S1 proposes, and is cut off',
    'S2 has promised ballot (1, S1), so S1 has proposed a block with its payment of 10. But the link fails before S2 receives that block. S2 can now reach S3 instead.',
    older,
  );
  await director.calm();
  await director.act(transfer('S3', 'S2', 150));
  const [newer] = await director.sent({ type: 'accept', from: 'S3', to: 'S2' });
  await director.letTravel();
  director.stop(
    'S2 promises a higher ballot',
    'S2 has promised (2, S3), which outranks (1, S1), and has reported that it has accepted no block. So S3 is free to propose its own payment of 20. Its accept message is on the way, but this lesson will drop it.',
    newer,
  );
  await director.drop([newer!]);
}

async function resendOlderBlock(director: Director, hasRule: boolean, whyItAccepts: string): Promise<void> {
  await director.act(isolate('S3'));
  const accept = await director.ended({ type: 'accept', from: 'S1', to: 'S2', says: hasRule ? 'refused' : 'stored' });
  if (hasRule) await director.ended({ type: 'nack', to: 'S1' });
  else await director.stored('block 1', ['S1']);
  director.stop(
    hasRule ? 'S2 refuses the older block' : 'S2 accepts the older block',
    hasRule
      ? 'S1 reaches S2 again, and repeats its block of ballot (1, S1). S2 has promised the higher (2, S3), so it refuses. With only its own vote, S1 can commit nothing.'
      : `S1 reaches S2 again, and repeats its block of the lower ballot (1, S1). S2 accepts it, ${whyItAccepts}. That makes a majority, so S1 commits the payment of 10 as block 1.`,
    accept,
  );
}

/** S3 repeats its block. With the rule, S1 has committed nothing, and so can still fetch that block. */
async function finishNewerBlock(director: Director, hasRule: boolean): Promise<void> {
  await director.act(isolate('S1'));
  const accept = await director.ended({ type: 'accept', from: 'S3', to: 'S2', says: 'stored' });
  const reason = hasRule
    ? 'S1 has moved on to a higher ballot, but S2 has not promised that one, and so accepts.'
    : 'S2 has promised no higher ballot, and so accepts.';
  director.stop(
    'S2 accepts the block of S3',
    `The links change once more, and S3 repeats its block with the payment of 20. ${reason} That makes a majority, and S3 will commit it as block 1.`,
    accept,
  );
  await director.stored('block 1', ['S3']);
  if (!hasRule) return;
  await director.act({ type: 'heal' });
  await director.stored('block 1', ['S1']);
}

/** The payments in a server's first block. */
function firstBlockOf(director: Director, server: NodeId): string {
  return director.server(server).disk.fields.Chain![0]!.text.replace('#1 ', '');
}

function showAgreement(director: Director, reason: string): void {
  director.stop(
    'The chains agree, and the invariants hold',
    `S1 and S3 both have “${firstBlockOf(director, 'S1')}” as block 1. ${reason}`,
  );
}

function showFork(director: Director, reason: string): void {
  director.stop(
    'Two different blocks are committed',
    `Block 1 is “${firstBlockOf(director, 'S1')}” at S1, but “${firstBlockOf(director, 'S3')}” at S3. The chains have forked, so their balances differ for ever. ${reason}`,
  );
}

export const writtenBack = bothWays({
  title: 'Write back what you read',
  setup: { system: 'tokens', servers: 3, seed: 1 },
  rule: 'write-back',
  rows: ['Tag of 101', 'Value of 101', 'Client'],
  async direct(director, hasRule) {
    director.stop(
      hasRule ? 'The rule: a read writes back' : 'Now a read skips its write-back',
      hasRule
        ? 'If a read finds copies that differ, it must write the newest back to a majority before it answers. Why should a read write? Watch one run with this rule, and then the same faults without it.'
        : 'A read that finds copies that differ should write the newest back to a majority. In this run it just returns the newest. The requests and the faults are the same as with the rule.',
    );
    await interruptWrite(director);
    const first = await readAt(director, 'S1');
    director.stop(
      `A first read returns ${first}`,
      hasRule
        ? `A read at S1 has found "new" there, and "old" at another server. It has first written "new" back, so that a majority holds it. Only then has it answered ${first}.`
        : `A read at S1 has found "new" there, and "old" at another server. It has answered ${first} at once. A client has now seen that value, but still only S1 holds it.`,
    );
    await director.calm();
    await director.act(isolate('S1'));
    await director.calm();
    const second = await readAt(director, 'S3');
    director.stop(
      hasRule ? 'A later read agrees, and the invariants hold' : 'A later read goes back in time',
      hasRule
        ? `S1 is cut off, so a read at S3 hears only S2 and S3. It returns ${second} too. Every majority includes a server that the write-back has reached, so no later read can miss the value.`
        : `S1 is cut off, so a read at S3 hears only S2 and S3. The first read returned ${first}, but this later one returns ${second}, although nobody wrote in between. A value that a client had seen has vanished.`,
    );
  },
});

/** Leaves "new" on the disk of S1 alone. */
async function interruptWrite(director: Director): Promise<void> {
  await director.act(write('old'));
  await director.stored('101 (1, S1)', ['S1', 'S2', 'S3']);
  await director.calm();
  await director.act(write('new'));
  await director.stored('101 (2, S1)', ['S1']);
  await director.drop(await director.sent({ type: 'write' }));
  await director.act({ type: 'crash', server: 'S1' });
  await director.calm();
  await director.act({ type: 'restart', server: 'S1' });
  await director.calm();
  director.stop(
    'A write reaches only one server',
    'All three held "old". S1 then began to write "new", but its messages were lost, and it crashed. It is back, with the only copy of "new". That write never ended, so the next read may return either value.',
  );
}

/** Returns the name that the client has got, in quotes. */
async function readAt(director: Director, server: NodeId): Promise<string> {
  await director.act(read(server));
  await director.answered(server, 'done');
  return director.server(server).calls.at(-1)!.answer.split(',')[0]!;
}

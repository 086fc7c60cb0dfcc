// The lesson for somebody who has never heard of consensus. Each stop introduces one idea, and one part of the page with it.
import { transfer } from './bank-lessons.js';
import type { Director, Lesson } from './lesson.js';

export const firstRound: Lesson = {
  name: 'first-round',
  title: 'Why and how servers agree',
  setup: { system: 'bank', servers: 3, seed: 1 },
  rows: ['Promised', 'Accepted', 'Chain', 'Local log', 'Pending'],
  async direct(director) {
    await explainProblem(director);
    await payLocally(director);
    await prepareAndPromise(director);
    await acceptAndChoose(director);
    await commit(director);
    await deliverLastPayment(director);
  },
};

async function explainProblem(director: Director): Promise<void> {
  director.show({});
  director.stop(
    'Why servers must agree',
    'This bank has three servers, each with one account of 100. All keep a copy of the records, so that one may fail.\n\nIf the copies differed, nobody could say who owns the money. Agreeing in spite of crashes and lost messages is called consensus. Paxos is a way to reach it.\n\nPoint at an underlined word for its meaning.',
  );
  await director.linger();
  director.show({
    majorities: [
      { label: 'one majority', servers: ['S1', 'S2'] },
      { label: 'another majority', servers: ['S2', 'S3'] },
    ],
  });
  director.stop(
    'A majority is enough',
    'If every decision needed all three servers, one crash would stop the bank. So any two of them may decide. They are a majority.\n\nThis is safe because any two majorities share a server. Here it is S2. Whatever S1 and S2 have decided, S2 remembers it, and can tell S3.\n\nThe rest of Paxos makes sure that it does.',
  );
  await director.act({ type: 'crash', server: 'S3' });
  director.show({ majorities: [] });
  director.stop(
    'A server crashes',
    'S3 has crashed. It sends nothing and hears nothing, and keeps only what is on its disk.\n\nS1 and S2 are still a majority, so the bank goes on without it.',
  );
}

async function payLocally(director: Director): Promise<void> {
  await director.calm();
  await director.act(transfer('S2', 'S1', 60));
  await director.answered('S2', 'done');
  director.show({ rows: ['Local log'] });
  director.stop(
    'A payment begins in a local log',
    'S2 has paid 60 to S1, and has 40 left. It has only written that on its own disk, in its local log. The table shows each disk.\n\nS1 still has 100. The 60 are on their way, and arrive once the servers agree on the payment.',
  );
  await director.linger();
  director.stop(
    'Servers agree on blocks',
    'Agreeing takes several messages, so the servers do not agree on each payment by itself. They collect the payments from their local logs into a batch, called a block.\n\nThe 60 will reach S1 with the block that holds this payment.',
  );
  await director.linger();
  director.show({ rows: ['Chain', 'Local log'] });
  director.stop(
    'Blocks form a chain',
    'Each server keeps the agreed blocks in a numbered list, its chain. That is its copy of the records, so all chains must be the same.\n\nThe new row shows that they are still empty. What will be block 1?',
  );
}

async function prepareAndPromise(director: Director): Promise<void> {
  await director.calm();
  await director.act(transfer('S1', 'S3', 150));
  const [prepare] = await director.sent({ type: 'prepare', to: 'S2' });
  await director.letTravel();
  director.stop(
    'S1 starts a round',
    'S1 wants to pay 150 to S3, but cannot spend the 60 until that is in a block. So it starts a round: one attempt to agree on a block.\n\nThe blue P, “prepare”, announces the round.',
    prepare,
  );
  await director.linger();
  director.stop(
    'A round has a ballot',
    'Any server may start a round, even while another is under way. To rank them, each round has its own ballot. This one has (1, S1).\n\nBallots rank by number, and then by server. So (1, S2) is higher, and (2, S1) is higher still.',
    prepare,
  );
  const [promise] = await director.sent({ type: 'promise', from: 'S2' });
  await director.letTravel();
  director.show({ rows: ['Promised', 'Chain', 'Local log'] });
  director.stop(
    'A majority promises',
    'S2 answers with a promise, the hollow p: it will refuse any lower ballot. The new row shows that it has written this to its disk.\n\nS1 has promised too, and that makes a majority.',
    promise,
  );
  await director.linger();
  director.stop(
    'A promise carries a report',
    'A promise also reports what its server knows: its local log, and any block that it has voted for in an earlier round, with that round’s ballot.\n\nThis is the first round, so S2 reports only its payment of 60.',
    promise,
  );
}

async function acceptAndChoose(director: Director): Promise<void> {
  const [accept] = await director.sent({ type: 'accept', to: 'S2' });
  await director.letTravel();
  director.show({ rows: ['Promised', 'Accepted', 'Chain', 'Local log'] });
  director.stop(
    'S1 proposes a block',
    'No promise reported a block, so S1 is free to make block #1 from the payment of S2. The A, “accept”, asks for a vote.\n\nA server accepts the block, and so votes for it, unless it has promised a higher ballot. It writes the block and the ballot to its disk, as S1 has.',
    accept,
  );
  const [vote] = await director.sent({ type: 'accepted', from: 'S2' });
  await director.letTravel();
  director.stop(
    'A majority chooses the block',
    'S2 has accepted too, and says so with the hollow a. Two of three disks now hold a vote for this block, under the same ballot.\n\nFrom this moment the block is chosen. It will be block 1 whatever happens, even if S1 crashes before it hears of the vote. The next stop shows why.',
    vote,
  );
  await director.linger();
  director.show({
    majorities: [
      { label: 'have accepted', servers: ['S1', 'S2'] },
      { label: 'a later round', servers: ['S2', 'S3'] },
    ],
  });
  director.stop(
    'No other block can be chosen',
    'A round with a higher ballot needs promises from a majority, which includes S1 or S2. So it hears of their vote.\n\nIt must then propose the reported block with the highest ballot, which is this one. So must each round after it.\n\nA lower ballot gets no majority, because S1 and S2 refuse it.',
  );
}

async function commit(director: Director): Promise<void> {
  await director.stored('block 1', ['S1', 'S2']);
  await director.answered('S1', 'done');
  director.show({ majorities: [] });
  director.stop(
    'The block is committed',
    'S1 has counted two votes, and has told S2. Both have committed block 1: it is in their chains.\n\nSo the 60 have arrived. S1 has paid the 150, and has 10 left. Those 150 are now on their way in its local log, as the 60 were before.',
  );
  await director.linger();
  director.show({ showsDiagram: true });
  director.stop(
    'The whole round in one picture',
    'In the diagram, time runs to the right, and each arrow is a message. A red cross marks one that was lost, because S3 is down.\n\nFollow the round: P for prepare, p for promise, A for accept, a for accepted, and the green C for commit.',
  );
  await director.calm();
  await director.act({ type: 'restart', server: 'S3' });
  await director.stored('block 1', ['S3']);
  director.stop(
    'S3 catches up',
    'S3 has restarted, and has fetched the block that it missed. It needs no vote for that, because a committed block never changes.\n\nAll three chains are the same, although one server was down for the whole round. That is consensus.',
  );
}

/**
 * In the playground, only a transfer that lacks money starts a round. If the round covered that transfer, its money
 * would be on its way in turn. So the lesson's last round is for a transfer that stays uncovered, and is withdrawn.
 */
async function deliverLastPayment(director: Director): Promise<void> {
  await director.calm();
  await director.act(transfer('S3', 'S2', 280));
  await director.stored('block 2', ['S1', 'S2', 'S3']);
  await director.answered('S3', 'pending');
  director.stop(
    'Each block takes a new round',
    'S3 wants to pay 280, and had only 100. So it has led a round of its own, with the same steps.\n\nBlock 2 holds the 150 from S1, and S3 now has 250. All local logs are empty, so no money is on its way.',
  );
  await director.linger();
  director.show({ rows: ['Promised', 'Accepted', 'Chain', 'Local log', 'Pending'] });
  director.stop(
    'Without the money, a payment waits',
    'S3 has 250, which is still less than 280, and no account may fall below 0.\n\nSo this payment is pending, and has moved no money. It waits until S3 has enough, or until it is withdrawn. We will withdraw it.',
  );
  const [pending] = director.server('S3').disk.fields.Pending!;
  await director.act(pending!.withdrawal!);
  await director.answered('S3', 'done');
  await director.calm();
  director.stage = undefined;
  director.stop(
    'Now try it yourself',
    'All 300 are in the circles again: 10, 40 and 250. Act makes payments, and Break causes faults. Click a message to read or drop it.',
  );
}

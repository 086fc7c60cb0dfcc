// The lesson for somebody who has never heard of consensus. Each stop introduces one idea, and one part of the page with it.
import { transfer } from './bank-lessons.js';
import type { Director, Lesson, Stage } from './lesson.js';

export const firstRound: Lesson = {
  title: 'Why and how servers agree',
  setup: { system: 'bank', servers: 3, seed: 1 },
  async direct(director) {
    await explainProblem(director);
    await prepareAndPromise(director);
    await acceptAndChoose(director);
    await commit(director);
  },
};

const ringAlone: Stage = { rows: [], showsDiagram: false, majorities: [] };

function show(director: Director, changes: Partial<Stage>): void {
  director.stage = { ...ringAlone, ...director.stage, ...changes };
}

async function explainProblem(director: Director): Promise<void> {
  show(director, ringAlone);
  director.stop(
    'Why servers must agree',
    'A bank keeps a copy of its records on each of three servers, S1, S2 and S3, so that it can go on when one of them fails.\n\nCopies help only if they are the same. If two servers recorded different payments, nobody could say who owns the money. Yet servers crash, and the messages between them get lost.\n\nAgreeing in spite of that is called consensus, and Paxos is a way to reach it.\n\nPoint at an underlined word for its meaning, and press Next to go on.',
  );
  await director.linger();
  show(director, {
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
  await director.calm();
  await director.act(transfer('S2', 'S1', 60));
  await director.answered('S2', 'done');
  show(director, { majorities: [], rows: ['Chain', 'Local log'] });
  director.stop(
    'Something to agree on',
    'Each server runs one account of 100. S3 has crashed, and S2 has paid 60 to S1. The table shows each server’s disk, which survives a crash, with the latest write in yellow. The payment is only in the local log of S2, so the others know nothing of it.\n\nServers agree on payments in batches, called blocks. Each keeps the agreed blocks in its chain, which is still empty.\n\nThe question is: what will be block 1?',
  );
}

async function prepareAndPromise(director: Director): Promise<void> {
  await director.calm();
  await director.act(transfer('S1', 'S3', 150));
  const [prepare] = await director.sent({ type: 'prepare', to: 'S2' });
  await director.letTravel();
  director.stop(
    'A round has a ballot',
    'S1 wants to pay 150, and has only 100. It cannot spend the 60 until that payment is in a block. So it starts a round, which is one attempt to agree on a block.\n\nSeveral servers may start rounds at once, so each round has a ballot of its own. This one is (1, S1): number 1, started by S1. Ballots rank by number, and then by server.\n\nThe blue P is the message “prepare”, which announces the ballot. The one for S3 will be lost.',
    prepare,
  );
  const [promise] = await director.sent({ type: 'promise', from: 'S2' });
  await director.letTravel();
  show(director, { rows: ['Promised', 'Chain', 'Local log'] });
  director.stop(
    'A majority promises',
    'S2 answers with a promise, the hollow p: it will refuse every round with a lower ballot. It has first written that to its disk, in the new row. S1 has promised too, so a majority has.\n\nA promise also reports what the server knows: its local log, and any block that it has voted for in an earlier round, with that round’s ballot. S2 has not voted yet.',
    promise,
  );
}

async function acceptAndChoose(director: Director): Promise<void> {
  const [accept] = await director.sent({ type: 'accept', to: 'S2' });
  await director.letTravel();
  show(director, { rows: ['Promised', 'Accepted', 'Chain', 'Local log'] });
  director.stop(
    'S1 proposes a block',
    'No promise reported a vote, so S1 is free to make a new block. It holds the payment of S2. The A is the message “accept”, which asks for a vote.\n\nA server accepts the block, and so votes for it, unless it has promised a higher ballot. It writes the vote to its disk, as S1 has done in the new row.',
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
  show(director, {
    majorities: [
      { label: 'have accepted', servers: ['S1', 'S2'] },
      { label: 'a later round', servers: ['S2', 'S3'] },
    ],
  });
  director.stop(
    'No other block can be chosen',
    'Suppose that S3 returns and starts a round with a higher ballot. It needs promises from a majority, and every majority includes S1 or S2. So a promise reports their vote.\n\nThen S3 is not free. It must propose the reported block with the highest ballot. That is this block. So the next round can only find this block too, and so can every round after it.\n\nA round with a lower ballot gets no majority, because S1 and S2 have promised to refuse it.',
  );
}

async function commit(director: Director): Promise<void> {
  await director.stored('block 1', ['S1', 'S2']);
  await director.answered('S1', 'done');
  show(director, { majorities: [], showsDiagram: true });
  director.stop(
    'The block is committed',
    'S1 has counted two votes, and has sent the news with the green C, “commit”. Both servers have moved the block into their chains, as #1 with its hash, and will never vote on block 1 again. With that money, S1 has paid 150, which waits in its local log for block 2.\n\nThe new diagram shows the whole round. Each server has a line, time runs to the right, and each arrow is a message. A red cross marks one that never arrived.',
  );
  await director.calm();
  await director.act({ type: 'restart', server: 'S3' });
  await director.stored('block 1', ['S3']);
  director.stop(
    'S3 catches up',
    'S3 has restarted, and has fetched the block that it missed. It needs no vote for that, because a committed block never changes.\n\nAll three chains are the same, although one server was down for the whole round. That is consensus.',
  );
  await director.calm();
  director.stage = undefined;
  director.stop(
    'Now try it yourself',
    'Act makes payments, and Break causes faults. The invariants are checked at every step. Click a message to read or drop it. The balances differ only by the payment that is in no block yet.',
  );
}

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
    'This bank has three servers, each with one account of 100. All keep a copy of the records, so that one may fail.\n\nIf the copies differed, nobody could say who owns the money. Agreeing in spite of crashes and lost messages is called consensus. Paxos is a way to reach it.\n\nPoint at an underlined word for its meaning.',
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
    'S3 has crashed. S2 has paid 60 to S1, and has 40 left. The table shows each disk: the payment is only in the local log of S2, so S1 still has 100.\n\nServers agree on payments in batches, called blocks, and keep those in a chain. What will be block 1?',
  );
}

async function prepareAndPromise(director: Director): Promise<void> {
  await director.calm();
  await director.act(transfer('S1', 'S3', 150));
  const [prepare] = await director.sent({ type: 'prepare', to: 'S2' });
  await director.letTravel();
  director.stop(
    'A round has a ballot',
    'S1 wants to pay 150, but cannot spend the 60 until that is in a block. So it starts a round: one attempt to agree on a block.\n\nEach round has its own ballot, here (1, S1). Ballots rank by number, and then by server. The blue P, “prepare”, announces it.',
    prepare,
  );
  const [promise] = await director.sent({ type: 'promise', from: 'S2' });
  await director.letTravel();
  show(director, { rows: ['Promised', 'Chain', 'Local log'] });
  director.stop(
    'A majority promises',
    'S2 answers with a promise, the hollow p: it will refuse any lower ballot. With the promise of S1, that is a majority.\n\nA promise also reports the server’s local log, and any block that it has voted for, with the ballot of that vote. S2 has not voted yet.',
    promise,
  );
}

async function acceptAndChoose(director: Director): Promise<void> {
  const [accept] = await director.sent({ type: 'accept', to: 'S2' });
  await director.letTravel();
  show(director, { rows: ['Promised', 'Accepted', 'Chain', 'Local log'] });
  director.stop(
    'S1 proposes a block',
    'No promise reported a vote, so S1 is free to make block #1 from the payment of S2. The A, “accept”, asks for a vote.\n\nA server accepts the block, and so votes for it, unless it has promised a higher ballot. It writes the block and the ballot to its disk, as S1 has.',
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
    'A round with a higher ballot needs promises from a majority, which includes S1 or S2. So it hears of their vote.\n\nIt must then propose the reported block with the highest ballot, which is this one. So must each round after it.\n\nA lower ballot gets no majority, because S1 and S2 refuse it.',
  );
}

async function commit(director: Director): Promise<void> {
  await director.stored('block 1', ['S1', 'S2']);
  await director.answered('S1', 'done');
  show(director, { majorities: [], showsDiagram: true });
  director.stop(
    'The block is committed',
    'S1 has counted two votes, and says so with the green C, “commit”. Block 1 is now in both chains. With its 60, S1 has paid the 150, and has 10 left.\n\nIn the diagram, time runs to the right, and each arrow is a message. A red cross marks a lost one.',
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
    'The balances add up to 150, and the other 150 reach S3 with the next block. Act makes payments, and Break causes faults. Click a message to read or drop it.',
  );
}

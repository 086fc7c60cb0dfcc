import type { Action } from '../run/script.js';
import type { Lesson } from './lesson.js';

export function transfer(from: string, to: string, amount: number): Action {
  return { type: 'transfer', from, to, amount: String(amount) };
}

export const shortage: Lesson = {
  name: 'shortage',
  title: 'A shortage starts a round',
  setup: { system: 'bank', servers: 3, seed: 1 },
  rows: ['Promised', 'Accepted', 'Chain', 'Local log', 'Balances'],
  async direct(director) {
    director.stop(
      'Three servers, three accounts',
      'Each server is the home of one account of 100. This lesson shows when the bank needs a round of Paxos, and when it does not. The table shows what is on each disk.',
    );
    await director.act(transfer('S2', 'S1', 30), transfer('S3', 'S1', 45));
    await director.answered('S2', 'done');
    await director.answered('S3', 'done');
    director.stop(
      'Paying needs no message',
      'S2 and S3 have paid S1. Each had the money, so it only wrote to its local log. S1 knows nothing of that, and still counts 100.',
    );
    await director.calm();
    await director.act(transfer('S1', 'S2', 150));
    const [prepare] = await director.sent({ type: 'prepare', from: 'S1' });
    await director.letTravel();
    director.stop(
      'S1 is short',
      'S1 wants to pay 150, and holds 100. Others may have paid it, so it starts a round of Paxos and asks everybody to promise.',
      prepare,
    );
    const promise = await director.ended({ type: 'promise', says: 'counted it' });
    director.stop(
      'A promise brings the local log',
      'With its own promise, S1 now has a majority. It still waits for the third server, whose log may hold the missing money.',
      promise,
    );
    await director.ended({ type: 'promise', says: 'proposed a new block' });
    const [accept] = await director.sent({ type: 'accept' });
    await director.letTravel();
    director.stop(
      'One block holds everybody’s payments',
      'S1 has put both logs into one block, and asks all servers to accept it.',
      accept,
    );
    const vote = await director.handled({ type: 'accepted', says: 'to commit block 1' });
    director.stop(
      'A majority chooses the block',
      'S1 has two of three votes, and each stands on a disk. So no later round can choose another block at this height. S1 commits the block, and will pay as soon as it has written that to its disk.',
      vote,
    );
    await director.stored('block 1', ['S1', 'S2', 'S3']);
    await director.answered('S1', 'done');
    director.stop(
      'Now S1 can pay',
      'All chains hold block 1, and its payments have left the local logs. S1 had 175, and has paid 150. That payment waits in its own log for the next round.',
    );
  },
};

export const duel: Lesson = {
  name: 'duel',
  title: 'Two proposers duel',
  setup: { system: 'bank', servers: 3, seed: 1 },
  rows: ['Promised', 'Accepted', 'Chain', 'Local log'],
  async direct(director) {
    director.stop(
      'Any server may lead a round',
      'The bank has no leader, so two servers can start a round at the same moment. Ballots decide between them: first by number, then by the server’s name.',
    );
    await director.act(transfer('S2', 'S1', 50));
    await director.calm();
    await director.act(transfer('S2', 'S3', 50));
    await director.calm();
    await director.act(transfer('S1', 'S2', 120), transfer('S3', 'S2', 130));
    await director.sent({ type: 'prepare', from: 'S1' });
    const [rival] = await director.sent({ type: 'prepare', from: 'S3' });
    await director.letTravel();
    director.stop(
      'S1 and S3 are both short',
      'S2 has paid 50 to each of them, which neither knows. S1 prepares ballot (1, S1), and S3 the higher ballot (1, S3).',
      rival,
    );
    const overtaking = await director.ended({ type: 'prepare', from: 'S3', to: 'S2', says: 'promised' });
    director.stop(
      'S2 promises twice',
      'S2 promised the ballot of S1, and then the higher one of S3. It has broken nothing: a promise only rules out lower ballots.',
      overtaking,
    );
    const nack = await director.ended({ type: 'nack', to: 'S1', says: 'gave up' });
    director.stop(
      'The lower ballot loses',
      'S3 has refused the ballot of S1. S1 could answer with a higher one, but then the two might interrupt each other for ever. So it waits for the outcome.',
      nack,
    );
    await director.answered('S3', 'done');
    await director.answered('S1', 'done');
    await director.stored('block 1', ['S1', 'S2', 'S3']);
    director.stop(
      'One block serves both',
      'The block of S3 holds both payments of S2, so the loser has its money too. Both transfers are paid. S3 sent one more prepare with its commit, in case S1 was still waiting.',
    );
  },
};

export const dyingProposer: Lesson = {
  name: 'dying-proposer',
  title: 'The proposer dies after one accept',
  setup: { system: 'bank', servers: 3, seed: 1 },
  rows: ['Promised', 'Accepted', 'Chain', 'Local log'],
  async direct(director) {
    director.stop(
      'A round may stop halfway',
      'When a proposer dies, nobody knows whether its block was chosen. Paxos then acts as if it was.',
    );
    await director.act(transfer('S2', 'S1', 60));
    await director.calm();
    await director.act(transfer('S1', 'S2', 150));
    await director.sent({ type: 'accept', to: 'S3' });
    await director.letTravel();
    await director.drop(await director.sent({ type: 'accept', to: 'S3' }));
    const accept = await director.ended({ type: 'accept', to: 'S2', says: 'stored block 1' });
    await director.sent({ type: 'accepted', from: 'S2' });
    await director.act({ type: 'crash', server: 'S1' });
    director.stop(
      'S1 dies in the middle of its round',
      'Its accept to S3 was dropped, and only S2 received one. With the vote on the disk of S1, the block is chosen, but no server knows that.',
      accept,
    );
    await director.calm();
    await director.act(transfer('S3', 'S2', 10));
    await director.calm();
    await director.act(transfer('S3', 'S2', 120));
    const prepare = await director.ended({
      type: 'prepare',
      from: 'S3',
      to: 'S2',
      says: 'the block that it had accepted',
    });
    director.stop(
      'S3 starts a round of its own',
      'S3 has paid 10, and is now short. It has never seen the block. But every majority includes a server that has, and S2 reports it.',
      prepare,
    );
    const promise = await director.ended({ type: 'promise', to: 'S3', says: 'unchanged' });
    director.stop(
      'S3 must finish the block of S1',
      'S3 cannot tell whether the block was chosen, so it proposes it unchanged. Its own payment of 10 has to wait for the next height.',
      promise,
    );
    await director.stored('block 2', ['S2', 'S3']);
    await director.answered('S3', 'pending');
    await director.act({ type: 'restart', server: 'S1' });
    await director.stored('block 2', ['S1']);
    director.stop(
      'S1 returns, and finds its own block',
      'Block 1 is the one that S1 proposed before it died, and block 2 holds the payment of S3. Had S3 proposed its own log first, the chains could have forked. S3 is still short, so it tries another round.',
    );
  },
};

export const minority: Lesson = {
  name: 'minority',
  title: 'A minority cannot commit',
  setup: { system: 'bank', servers: 5, seed: 1 },
  rows: ['Chain', 'Local log', 'Pending'],
  async direct(director) {
    director.stop(
      'A block needs three of five',
      'Any two majorities share a server. So when the cluster is split, at most one side can commit, and the minority has to wait.',
    );
    await director.act({ type: 'split', group: ['S1', 'S2'] });
    await director.calm();
    await director.act(transfer('S2', 'S1', 40));
    await director.calm();
    await director.act(transfer('S1', 'S3', 130));
    const promise = await director.ended({ type: 'promise', from: 'S2', to: 'S1' });
    director.stop(
      'S1 reaches only S2',
      'S2 has paid 40 to S1, which would cover the 130 that S1 wants to pay. But that counts only once a block holds it, and two promises are no majority.',
      promise,
    );
    await director.act(transfer('S4', 'S5', 25));
    await director.act(transfer('S5', 'S3', 110));
    await director.stored('block 1', ['S3', 'S4', 'S5']);
    director.stop(
      'The majority goes on',
      'S5 was short too. S3, S4 and S5 are a majority, so they have committed block 1 without the other two.',
    );
    await director.answered('S1', 'pending');
    director.stop(
      'The minority gives up for now',
      'S1 has asked again and again for two seconds. Its transfer is now pending on its disk: nothing is lost, and nothing is paid.',
    );
    await director.act({ type: 'heal' });
    const blocks = await director.ended({ type: 'blocks', says: 'extended its chain' });
    director.stop(
      'The links are back',
      'The links work again, and heartbeats carry the height of each chain. A server that is behind fetches the blocks that it lacks, and needs no vote for them.',
      blocks,
    );
    await director.answered('S1', 'done');
    await director.stored('block 2', ['S1', 'S2', 'S3', 'S4', 'S5']);
    director.stop(
      'All chains are equal again',
      'With a majority in reach, S1 has led another round. Block 2 brought it the 40 from S2, and the pending transfer is paid. One more prepare went with the commit, in case a server was still waiting.',
    );
  },
};

export const lyingDisk: Lesson = {
  name: 'lying-disk',
  title: 'A disk that lies breaks an invariant',
  setup: { system: 'bank', servers: 3, seed: 1 },
  rows: ['Chain', 'Local log', 'Client'],
  async direct(director) {
    director.stop(
      'Everything rests on the disks',
      'A server answers only after its disk has confirmed the write. This run shows what the checks find if a disk confirms what it has not stored.',
    );
    await director.act({ type: 'lie', server: 'S1' });
    await director.calm();
    await director.act(transfer('S1', 'S2', 45));
    await director.answered('S1', 'done');
    director.stop(
      'S1 says that it has paid',
      'Its disk has confirmed the entry in the local log, but holds it only in a cache. Neither S1 nor its client can see that.',
    );
    await director.calm();
    await director.act({ type: 'crash', server: 'S1' });
    await director.until('an invariant breaks', () => director.run.violation !== undefined);
    director.stop(
      'A crash loses the payment',
      'The client holds a receipt for a transfer that is on no disk. The checks have noticed that at once, and the run ends here. Go back to try another future.',
    );
  },
};

import type { NodeId } from '@synod/kernel';
import type { Director, Lesson } from './lesson.js';

function leaderIn({ servers }: Director): NodeId {
  return servers.find(({ role }) => role === 'leader')!.id;
}

export const failover: Lesson = {
  name: 'failover',
  title: 'A leader fails, and another takes over',
  setup: { system: 'multi-paxos', servers: 3, seed: 1 },
  rows: ['Promised', 'Accepted', 'Chain', 'Commands', 'Client'],
  async direct(director) {
    const all = director.servers.map(({ id }) => id);
    const first = leaderIn(director);
    const followers = all.filter((server) => server !== first);
    const [client = first] = followers;
    director.stop(
      `${first} leads`,
      `${first} has won one election for all heights to come. So each block needs only the second half of Paxos: accept, and accepted.`,
    );
    await director.act({ type: 'submit', server: client, command: 'x = 1' });
    const vote = await director.ended({ type: 'accepted', says: 'committed block 1' });
    await director.stored('block 1', all);
    await director.answered(client, 'done');
    director.stop(
      'One round trip commits a command',
      `${client} forwarded its client’s command to the leader. With one vote besides its own, ${first} committed it as block 1, and told the followers by a heartbeat. Each server wrote the block to its chain a little later, because a chosen block is safe already.`,
      vote,
    );
    await director.calm();
    await director.act({ type: 'submit', server: client, command: 'x = 2' });
    const [accept] = await director.sent({ type: 'accept', from: first });
    await director.letTravel();
    await director.act({ type: 'crash', server: first });
    director.stop(
      'The leader dies',
      `${first} has proposed block 2, and crashes before any vote returns. The client at ${client} is still waiting.`,
      accept,
    );
    const stance = await director.ended({ type: 'stance', says: 'began an election' });
    director.stop(
      'The followers look for a new leader',
      'The heartbeats have stopped. A follower first asks who would vote for it, so that a server which is merely cut off disturbs nobody. Then it prepares a ballot.',
      stance,
    );
    const promise = await director.ended({ type: 'promise', says: 'proposed block 2 again' });
    const second = leaderIn(director);
    director.stop(
      `${second} takes over`,
      `${second} has won with a higher ballot. Block 2 was accepted and may be chosen, so ${second} proposes it again before anything new.`,
      promise,
    );
    await director.answered(client, 'done');
    await director.stored('block 2', followers);
    director.stop(
      'The command is committed once',
      `${client} had no answer for "x = 2", so it submitted the command again after the election. The log knows each command’s origin and number, so it holds the command only once.`,
    );
    await director.act({ type: 'restart', server: first });
    await director.stored('block 2', [first]);
    await director.until(`${first} follows`, () => director.server(first).role === `follows ${second}`);
    director.stop(
      'The old leader returns as a follower',
      `${first} has restarted and asked for votes, but got none, because ${second} leads. It has learnt from ${second} that block 2 is committed, so all three chains are equal.`,
    );
  },
};

export const isolatedLeader: Lesson = {
  name: 'isolated-leader',
  title: 'A leader is cut off in a minority',
  setup: { system: 'multi-paxos', servers: 5, seed: 1 },
  rows: ['Accepted', 'Commands', 'Client'],
  async direct(director) {
    const all = director.servers.map(({ id }) => id);
    const first = leaderIn(director);
    const [companion = first, ...majority] = all.filter((server) => server !== first);
    director.stop(
      `${first} leads five servers`,
      'When a leader is cut off, the others elect a new one. Both may propose a block for the same height. This lesson shows why only one of those blocks can be committed.',
    );
    await director.act({ type: 'split', group: [first, companion] });
    await director.act({ type: 'submit', server: first, command: 'x = 1' });
    const [accept] = await director.sent({ type: 'accept', to: companion });
    await director.linger();
    director.stop(
      'The cluster splits',
      `${first} now reaches only ${companion}, but has not noticed yet. A client has sent it "x = 1", which it proposes as block 1.`,
      accept,
    );
    const vote = await director.ended({ type: 'accepted', from: companion });
    director.stop(
      'Two votes commit nothing',
      `${first} and ${companion} have accepted "x = 1". A block needs three votes, so the client gets no answer. ${first} has noticed that it reaches no majority, and no longer leads.`,
      vote,
    );
    const promise = await director.ended({ type: 'promise', says: 'became the leader' });
    const second = promise.to;
    director.stop(
      `The majority elects ${second}`,
      `${majority.join(', ')} have lost their leader, and have elected ${second} with a higher ballot. None of them has accepted "x = 1", so it cannot be chosen, and block 1 is still free.`,
      promise,
    );
    await director.act({ type: 'submit', server: second, command: 'x = 2' });
    await director.stored('block 1', majority);
    director.stop(
      'Only the majority commits',
      `${second} has committed "x = 2" as block 1. The minority still holds its two votes for "x = 1", but can neither commit nor elect a leader. The client at ${first} still waits.`,
    );
    await director.act({ type: 'heal' });
    await director.answered(first, 'done');
    await director.stored('block 2', all);
    director.stop(
      'The old leader follows the new one',
      `The links are back. ${first} and ${companion} have given up their own block 1 for the committed one. ${first} has passed "x = 1" on to ${second}, so it is block 2. No answer had to be taken back.`,
    );
  },
  async sequel(director) {
    const all = director.servers.map(({ id }) => id);
    const paused = leaderIn(director);
    await director.calm();
    await director.act({ type: 'pause', server: paused });
    director.stop(
      `${paused} is paused`,
      `A leader notices a broken link, and steps down. But now the process of ${paused} is suspended, as in a long garbage collection. It notices nothing, and its heartbeats stop.`,
    );
    const promise = await director.ended({ type: 'promise', says: 'became the leader' });
    const successor = promise.to;
    director.stop(
      'Two servers believe that they lead',
      `The others have elected ${successor} with a higher ballot. ${paused} has heard nothing of that, so both are marked as leader. Paxos does not prevent this. It is safe because a majority has promised to refuse the ballot of ${paused}.`,
      promise,
    );
    await director.calm();
    await director.act({ type: 'resume', server: paused });
    await director.until(`${paused} follows`, () => director.server(paused).role === `follows ${successor}`);
    await director.act({ type: 'submit', server: paused, command: 'x = 3' });
    await director.answered(paused, 'done');
    await director.stored('block 3', all);
    director.stop(
      'The higher ballot wins',
      `${paused} has resumed, has found the higher ballot in the messages that waited for it, and follows ${successor}. A client has then sent it "x = 3", which ${successor} has committed as block 3. All chains are equal.`,
    );
  },
};

import type { NodeId } from '@synod/kernel';
import type { Director, Lesson } from './lesson.js';

function leaderIn({ servers }: Director): NodeId {
  return servers.find(({ role }) => role === 'leader')!.id;
}

export const failover: Lesson = {
  title: 'A leader fails, and another takes over',
  setup: { system: 'multi-paxos', servers: 3, seed: 1 },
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

// One sentence for each term of the lessons, each row of the table, each kind of timer and each type of message.
import type { Timer } from '../run/records.js';

export interface Term {
  readonly name: string;
  /** The forms in which it occurs in a text. */
  readonly forms: RegExp;
  readonly definition: string;
}

function term(name: string, forms: string, definition: string): Term {
  return { name, forms: new RegExp(`\\b(?:${forms})\\b`, 'i'), definition };
}

export const terms: readonly Term[] = [
  term(
    'accept',
    'accepts?|accepted',
    'A server accepts a proposed block by writing it to its disk, which is its vote for that block.',
  ),
  term('acceptor', 'acceptors?', 'An acceptor is a server that answers a proposer, with a promise or with a vote.'),
  term(
    'acknowledgement',
    'acknowledgements?',
    'An acknowledgement tells the writer that a server has the value on its disk.',
  ),
  term(
    'ballot',
    'ballots?',
    'A ballot, such as (1, S1), ranks a round among all others: first by its number, and then by the name of its server.',
  ),
  term('block', 'blocks?', 'A block is a batch of payments or commands on which the servers agree as a whole.'),
  term('cache', 'cache', 'A cache is the memory of a disk, whose contents are lost when the power fails.'),
  term('chain', 'chains?', 'A chain is a server’s list of committed blocks, in their order.'),
  term(
    'chosen',
    'chosen|chooses?',
    'A block is chosen once a majority has accepted it under one ballot, even if no server knows that yet.',
  ),
  term('client', 'clients?', 'A client is a program that sends a request to a server, and waits for the answer.'),
  term('cluster', 'cluster', 'The cluster is all the servers together.'),
  term('command', 'commands?', 'A command is a client’s request, which all servers must carry out in the same order.'),
  term(
    'commit',
    'commits?|committed',
    'A server commits a block when it learns that the block is chosen, and adds it to its chain.',
  ),
  term(
    'consensus',
    'consensus',
    'Consensus means that servers agree on one decision, although some of them crash and messages get lost.',
  ),
  term(
    'crash',
    'crash|crashes|crashed|dies|died',
    'A server that crashes stops at once, and keeps only what is on its disk.',
  ),
  term('disk', 'disks?', 'A server’s disk holds all that it still knows after a crash.'),
  term(
    'dropped token',
    'token was dropped',
    'A token that was dropped is deleted, and must be created again before it can be written.',
  ),
  term(
    'election',
    'elections?',
    'An election is the first half of a round, done once for all later blocks, and its winner becomes the leader.',
  ),
  term(
    'follower',
    'followers?',
    'A follower is a server that votes on the leader’s blocks, and forwards its clients’ commands to the leader.',
  ),
  term(
    'fork',
    'forks?|forked',
    'Chains fork if two servers commit different blocks at the same height, which Paxos must prevent.',
  ),
  term('hash', 'hash', 'A hash is a number that is computed from some data, and looks random.'),
  term(
    'heartbeat',
    'heartbeats?',
    'A heartbeat is a periodic message that says that its sender is alive, and how long its chain is.',
  ),
  term('height', 'heights?', 'The height of a block is its position in the chain, counted from 1.'),
  term('home', 'home', 'The home of an account is the only server that may pay from it.'),
  term('impose', 'imposes?', 'A read imposes a value by writing it to a majority before it returns it.'),
  term(
    'invariant',
    'invariants?|checks',
    'An invariant is a rule that must hold at every moment, and the simulator checks it after every step.',
  ),
  term(
    'leader',
    'leaders?',
    'A leader is the one server that proposes all blocks, for as long as a majority follows it.',
  ),
  term('link', 'links?', 'A link is the network connection between two servers.'),
  term(
    'local log',
    '(?:local )?logs?',
    'A log lists payments or commands in their order, and a server’s local log holds its own payments that are in no block yet.',
  ),
  term(
    'majority',
    'majority|majorities',
    'A majority is more than half of all servers, so any two majorities share at least one server.',
  ),
  term(
    'message',
    'messages?',
    'A message is what one server sends to another over the network, where it may be delayed or lost.',
  ),
  term('minority', 'minority', 'A minority is any group of servers that is too small to be a majority.'),
  term(
    'Paxos',
    'Paxos',
    'Paxos is a protocol for consensus, in which a server first collects promises from a majority, and then votes.',
  ),
  term(
    'pending',
    'pending',
    'A pending transfer waits on its server’s disk until the money for it is there, or it is withdrawn.',
  ),
  term(
    'prepare',
    'prepares?',
    'A prepare is the message that starts a round, and asks the servers to promise its ballot.',
  ),
  term(
    'promise',
    'promises?|promised',
    'With a promise, a server refuses all lower ballots from then on, and reports the block that it has last accepted.',
  ),
  term(
    'proposer',
    'proposers?|proposes?|proposed',
    'The proposer is the server that leads a round, and asks the others to accept a block.',
  ),
  term('range', 'range', 'A token’s range is the numbers among which it looks for the one with the least hash.'),
  term('round trip', 'round trips?', 'A round trip is a message to other servers, together with their answers.'),
  term(
    'round',
    'rounds?(?! trip)',
    'A round is one server’s attempt to get a block chosen: prepare, promise, accept, and commit.',
  ),
  term('server', 'servers?', 'A server is one of the computers that each keep a copy of the data.'),
  term(
    'short',
    'short(?! wait)',
    'A server is short if a transfer is larger than the money that it knows its account to hold.',
  ),
  term('silent', 'silent', 'A silent server still receives messages, but sends none.'),
  term('split', 'split', 'When the cluster is split, the servers of one side cannot reach those of the other.'),
  term(
    'tag',
    'tags?',
    'A tag, such as (1, S1), numbers the values of a token, and the value with the highest tag is the newest.',
  ),
  term('token', 'tokens?(?! was dropped)', 'A token is a named value of which every server keeps a copy.'),
  term('vote', 'votes?|voted', 'A server votes for a block by accepting it, and for a leader by promising its ballot.'),
  term(
    'write-back',
    'write-backs?',
    'With a write-back, a read stores the newest value that it has found on a majority before it returns it.',
  ),
];

/** A piece of a text, which is a term if it has a definition. */
export interface Phrase {
  readonly text: string;
  readonly definition?: string;
}

/** Splits a text so that the first occurrence of each term is a phrase of its own. */
export function phrasesOf(text: string): Phrase[] {
  const found = terms.flatMap(({ forms, definition }) => {
    const match = forms.exec(text);
    return match ? [{ start: match.index, text: match[0], definition }] : [];
  });
  const phrases: Phrase[] = [];
  let position = 0;
  for (const { start, ...phrase } of found.sort((a, b) => a.start - b.start)) {
    phrases.push({ text: text.slice(position, start) }, phrase);
    position = start + phrase.text.length;
  }
  return [...phrases, { text: text.slice(position) }];
}

/** By the row's name, without the number of a token. */
const rowDefinitions: Readonly<Record<string, string>> = {
  Promised: 'The highest ballot that this server has promised, so that it refuses all lower ones.',
  Accepted: 'The block that this server has voted for and not yet committed, with the ballot of that vote.',
  Chain: 'The blocks that this server has committed, each with its height and, in the bank, its transfers.',
  'Local log': 'The payments that this server has made from its own account, and that are in no block yet.',
  Pending: 'The transfers that wait until their account has enough money, and can be withdrawn until then.',
  Balances: 'What this server knows each account to hold, with its own account in bold.',
  Commands: 'The commands in this server’s chain, in the order in which it carries them out.',
  Tag: 'The tag of the value that this server holds, where a higher tag means a newer value.',
  Value: 'The token’s name and range, and the number with the least hash in the first part of that range.',
  'Next timer': 'What this server will next do by itself, and when, which a click on it jumps to.',
  Client: 'The latest request that a client has sent to this server, and the answer that it has got.',
};

export function definitionOfRow(row: string): string | undefined {
  return rowDefinitions[row.replace(/ of \d+$/, '')];
}

/** What a server does when such a timer ends. The server's name goes before it. */
export const timerEffects: Readonly<Record<Timer['purpose'], string>> = {
  heartbeat: 'tells the others that it is alive',
  retry: 'tries its pending transfers again',
  timeout: 'checks for missing answers, and may ask again or give up',
  election: 'seeks a new leader, unless it hears from one',
};

export const messageDefinitions: Readonly<Record<string, string>> = {
  forward: 'A follower passes its client’s command on to the leader.',
  probe: 'A server that hears no leader asks whether the others would vote for it.',
  stance: 'A server answers whether it would vote for the sender of a probe.',
  prepare: 'A server starts a round, and asks the others to promise its ballot.',
  promise: 'A server will refuse all lower ballots, and reports the block that it has last accepted.',
  accept: 'The proposer asks the servers to vote for a block.',
  accepted: 'A server has written its vote for the block to its disk.',
  commit: 'The proposer tells the servers that the block is chosen.',
  nack: 'A server refuses a ballot, because it has promised a higher one.',
  withdraw: 'The proposer ends its round without a block.',
  takeover: 'The leader steps down, and asks a follower to take its place.',
  fetch: 'A server that is behind asks for the blocks that it lacks.',
  blocks: 'A server sends the committed blocks that another has asked for.',
  read: 'A server asks for the value of a token, and its tag.',
  value: 'A server answers a read with the value and the tag that it holds.',
  write: 'A server asks the others to store a value, unless they hold a newer one.',
  impose: 'A read writes back the newest value that it has found, before it returns it.',
  ack: 'A server confirms a write, or a leader’s heartbeat.',
  heartbeat: 'The leader says that it is alive, and which block it has last committed.',
  status: 'A server says that it is alive, and how long its chain is.',
  introduce: 'A server tells another which disk it runs on.',
  acquainted: 'A server confirms that it knows the disk of another.',
};

import { describe, expect, test } from '@jest/globals';
import { LoneServer } from '../../test/lone-server.js';
import { genesis, textCodec } from '../../test/text-codec.js';
import { makeBlock, type Block } from '../block.js';

const ballot = (round: number) => ({ round, server: 'S2' });

function firstBlock(value: string) {
  const entries = [{ owner: 'S2', sequence: 1, value }];
  return makeBlock({ height: 1, previous: genesis, ballot: ballot(1), entries }, textCodec);
}

const ours = firstBlock('ours');
const other = firstBlock('other');
const pageOf = (block: Block<string>) => ({ type: 'blocks', ballot: ballot(1), height: 1, blocks: [block] }) as const;
const commitOf = ({ hash }: Block<string>, round = 1) =>
  ({ type: 'commit', ballot: ballot(round), height: 1, hash, next: undefined, survey: undefined }) as const;

describe.each([
  ['a commit', commitOf],
  ['a fetched block', pageOf],
])("%s at the head's height", (_, messageOf) => {
  function setUp() {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    server.deliver('S2', pageOf(ours));
    return server;
  }

  test('stops the server if it has another hash', () => {
    expect(() => setUp().deliver('S3', messageOf(other))).toThrow('a peer holds another block at height 1');
  });

  test('changes nothing if it has the same hash, or comes from no member', () => {
    const server = setUp();
    server.deliver('S3', messageOf(ours));
    server.deliver('S9', messageOf(other));
    expect(server.applied).toEqual([ours]);
  });
});

describe('a commit of another block than the accepted one', () => {
  function setUp() {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    server.deliver('S2', { type: 'accept', ballot: ballot(2), height: 1, block: ours });
    return server;
  }

  test.each([1, 2])("stops the server if its ballot, of round %i, is not above the vote's", (round) => {
    expect(() => setUp().deliver('S2', commitOf(other, round))).toThrow(
      'is for another block than the one chosen at height 1',
    );
  });

  test("makes the server fetch that block if its ballot is above the vote's", () => {
    const server = setUp();
    server.deliver('S2', commitOf(other, 3));
    expect(server.take('fetch')).toMatchObject([{ to: 'S2', message: { height: 1 } }]);
  });
});

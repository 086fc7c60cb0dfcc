// Stored bytes on runtimes whose serializers differ. The suite `month` runs the real Bun and Deno.
import v8 from 'node:v8';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';

const bunHeader = Buffer.of(14, 0, 0, 0);
const node = { serialize: (value: unknown) => v8.serialize(value).fill(15, 1, 2), deserialize: v8.deserialize };
const newerNode = {
  serialize: (value: unknown) => v8.serialize(value).fill(16, 1, 2),
  deserialize: (bytes: Uint8Array): unknown => v8.deserialize(Buffer.from(bytes).fill(15, 1, 2)),
};
const bun = {
  serialize: (value: unknown) => Buffer.concat([bunHeader, v8.serialize(value)]),
  deserialize(bytes: Uint8Array): unknown {
    if (bytes[0] !== bunHeader[0]) throw new TypeError('Unable to deserialize data.');
    return v8.deserialize(bytes.subarray(bunHeader.length));
  },
};
let runtime: typeof node | typeof bun = node;
jest.unstable_mockModule('node:v8', () => ({
  getHeapStatistics: v8.getHeapStatistics,
  setFlagsFromString: v8.setFlagsFromString,
  serialize: (value: unknown) => runtime.serialize(value),
  deserialize: (bytes: Uint8Array): unknown => runtime.deserialize(bytes),
}));
const { WordCluster } = await import('./words.js');
const { structuredCodec } = await import('../src/encoding/commands.js');
const { Results } = await import('../src/apply/results.js');

const emitWarning = jest.spyOn(process, 'emitWarning').mockReturnValue();
beforeEach(() => {
  runtime = node;
});

/** The snapshot of a server that remembers a result of each kind. */
function savedResults(): Uint8Array {
  const results = new Results();
  for (const [id, value] of Object.entries({ object: { n: 1 }, text: 'ä', number: 2 })) {
    results.add(id);
    results.set(id, { threw: false, value });
  }
  expect(results.get('object').value).toEqual({ n: 1 });
  return results.save();
}

function loaded(saved: Uint8Array): unknown[] {
  const results = new Results();
  results.load(saved);
  return ['object', 'text', 'number'].map((id) => results.get(id).value);
}

const unknown = expect.objectContaining({ code: 'unavailable', definite: false });

test('what a newer Node has written is read on an older one', () => {
  runtime = newerNode;
  const saved = savedResults();
  const command = structuredCodec.encode({ amount: 5n });
  runtime = node;
  expect(command[1]).toBe(15);
  expect(structuredCodec.decode(command)).toEqual({ amount: 5n });
  expect(loaded(saved)).toEqual([{ n: 1 }, 'ä', 2]);
});

describe('an error with a cause, as Node 20 writes it', () => {
  const serialized = (text: string) => Buffer.from(`\xff\x0f${text}`, 'latin1');
  const causeFirst = 'rTm"\x05outercrm"\x05innercI\x02s"\x02s2.s"\x02s1.';
  const expected = { name: 'TypeError', stack: 's1', cause: { message: 'inner', stack: 's2', cause: 1 } };
  beforeEach(() => {
    runtime = {
      ...node,
      deserialize(bytes: Uint8Array): unknown {
        if (/(outer|inner)c/.test(Buffer.from(bytes).toString('latin1')))
          throw new Error('Unable to deserialize cloned data.');
        return v8.deserialize(bytes);
      },
    };
  });

  test('is read by a newer Node beside every other kind of value, and its bytes stay as they are', () => {
    const shared = { n: -1.5 };
    const primitives = [undefined, null, true, false, -7, 2 ** 31, -(2n ** 70n), 'rm.', '€', 'a€', 'x'.repeat(300)];
    const arrays = [Object.assign([], { 900: 1 }), Buffer.from('r.'), Float64Array.of(1), new ArrayBuffer(3)];
    const others = [
      new Map([[shared, new Set([shared])]]),
      new Date(5),
      /r/g,
      ...[true, false, 1, 1n, 's'].map((value): unknown => Object(value)),
    ];
    const template = node.serialize({ before: [primitives, arrays, others], error: 'HERE', after: shared });
    const bytes = Buffer.from(template.toString('latin1').replace('"\x04HERE', causeFirst), 'latin1');
    const copy = Buffer.from(bytes);
    const { before, error, after } = structuredCodec.decode<Record<string, unknown>>(bytes);
    expect(error).toMatchObject(expected);
    expect({ before, error: 'HERE', after }).toEqual(v8.deserialize(template));
    expect(bytes).toEqual(copy);
  });

  test.each([
    ['is its own cause', 'rm"\x05outerc^\x00s"\x02s1.'],
    ['is cut short', causeFirst.slice(0, -1)],
  ])('fails on a newer Node as on Node 20 if it %s', (_, text) => {
    expect(() => structuredCodec.decode(serialized(text))).toThrow('Unable to deserialize');
  });
});

describe('on Bun', () => {
  test('a result that is an object enters a snapshot as not known, and the others stay', () => {
    runtime = bun;
    const saved = savedResults();
    expect(Buffer.from(saved).includes(bunHeader)).toBe(false);
    runtime = node;
    expect(loaded(saved)).toEqual([unknown, 'ä', 2]);
  });

  test("an object in Node's snapshot is not known, and passes on to the next snapshot", () => {
    const saved = savedResults();
    runtime = bun;
    expect(loaded(saved)).toEqual([unknown, 'ä', 2]);
    const results = new Results();
    results.load(saved);
    expect(results.save()).toEqual(saved);
  });

  test('`structuredCodec` works, and warns once', () => {
    runtime = bun;
    structuredCodec.encode(1);
    expect(structuredCodec.decode(structuredCodec.encode([2n]))).toEqual([2n]);
    expect(emitWarning.mock.calls).toEqual([
      [expect.stringContaining('Node cannot read'), { code: 'SYNOD_UNPORTABLE_CODEC' }],
    ]);
  });
});

describe('a command that cannot be decoded', () => {
  let cluster: Awaited<ReturnType<typeof WordCluster.make>>;
  beforeEach(async () => {
    cluster = await WordCluster.make(1);
  });
  afterEach(() => cluster.close());

  const futureWord = v8.serialize('word').fill(99, 1, 2);
  const bufferOfBun = Buffer.concat([Buffer.from('\xffBUN\x01', 'latin1'), bunHeader]);

  test.each([
    ['a later V8', futureWord, structuredCodec.decode, 'version 99 of the serializer format of V8'],
    ["a later V8, in the program's own codec", futureWord, v8.deserialize, 'version 99'],
    ['Bun', bun.serialize('word'), structuredCodec.decode, 'needs a version of Bun'],
    ['Bun with a Buffer', bufferOfBun, structuredCodec.decode, 'needs a version of Bun'],
  ])(
    'halts a server if it has the header of %s, and is applied once it can be read',
    async (_, bytes, decode, text) => {
      const replica = await cluster.start('S1', { codec: { encode: () => bytes, decode } });
      await expect(replica.submit('word')).rejects.toMatchObject({ definite: false });
      expect(await replica.ended).toMatchObject({ code: 'storage_failed', message: expect.stringContaining(text) });
      const upgraded = await cluster.start('S1', { codec: { encode: () => bytes, decode: () => 'word' } });
      await upgraded.sync();
      expect(upgraded.words).toEqual(['word']);
    },
  );

  const refuse = (): never => {
    throw new Error('not a word');
  };

  test.each([
    ['that are cut short', node.serialize('word').subarray(0, 5), structuredCodec.decode],
    ['without a header', Buffer.from('word'), structuredCodec.decode],
    ['of a picture', Buffer.of(0xff, 0xd8, 0xff), structuredCodec.decode],
    ['that only look like a header', futureWord, refuse],
  ])('fails alone, and is logged, for bytes %s', async (_, bytes, decode) => {
    const logger = { debug() {}, info() {}, warn() {}, error: jest.fn() };
    const replica = await cluster.start('S1', { codec: { encode: () => bytes, decode }, logger });
    await expect(replica.submit('word')).rejects.toThrow(/deserialize|not a word/);
    expect(logger.error.mock.calls).toMatchObject([[expect.stringContaining('command 1 '), { kind: 'decode-failed' }]]);
    await replica.sync();
    expect(replica.status().index).toBe(1);
  });
});

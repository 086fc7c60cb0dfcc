import { readFileSync } from 'node:fs';
import { runInNewContext } from 'node:vm';
import { expect, test } from '@jest/globals';
import { ByteReader, ByteWriter, type RecordCodec } from '@synod/kernel';
import { simulate } from './simulate.js';
import { coverage, peaks } from '../test/peaks.js';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

test.each(['../README.md', '../../kernel/README.md'])(
  'the codec in the first example of %s reads what it wrote',
  (path) => {
    const [, code] = /^const codec: RecordCodec<number> = (\{$[^]*?^\});$/m.exec(read(path))!;
    const codec = runInNewContext(`(${code})`, { ByteReader }) as RecordCodec<number>;
    const writer = new ByteWriter();
    codec.encode('dial', 300, writer);
    expect(codec.decode('dial', writer.take())).toBe(300);
  },
);

test("the README's system is the one in test/peaks.ts, and keeps its promises over 20 seeds", () => {
  const [, , system] = read('../README.md').split(/^```ts\n/m);
  expect(system!.split('```\n')[0]).toBe(
    read('../test/peaks.ts').replaceAll("'../src/index.js'", "'@synod/simulator'"),
  );
  expect(coverage.seeds).toBe(20);
});

test('three seeds of it count if less is asked for', () => {
  const few = { from: 1, to: 3 };
  expect(() => simulate(peaks, few)).toThrow('not covered by seeds 1 to 3: ');
  expect(simulate(peaks, { ...few, complete: false }).seeds).toBe(3);
});

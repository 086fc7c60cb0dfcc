import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { divertOutput } from './divert-output.js';

let printed: string;
let taken: string[];
let diverted: ReturnType<typeof divertOutput>;

beforeEach(() => {
  [printed, taken] = ['', []];
  jest.spyOn(process.stderr, 'write').mockImplementation((chunk) => {
    printed += String(chunk);
    return true;
  });
  jest.spyOn(console, 'error').mockImplementation((words) => void (printed += `${String(words)}\n`));
  diverted = divertOutput((line) => taken.push(line));
});
afterEach(() => {
  jest.restoreAllMocks();
});

test('all that was said on stderr is said there again in the end, and nothing else', () => {
  process.stderr.write('a last word\n');
  console.error('an error: %d', 5);
  console.warn('a warning');
  console.log('a line on stdout');
  expect([taken, printed]).toEqual([['a last word', 'an error: 5', 'a warning', 'a line on stdout'], '']);
  diverted.restore();
  expect(printed).toBe('a last word\nan error: 5\na warning\n');
});

test.each(['warnings', 'deprecation'])(
  "a warning is the last line shown, and not Node's hint at --trace-%s",
  (kind) => {
    const warning = '(node:7) Warning: the store cannot be reached';
    const hint = `(Use \`node --trace-${kind} ...\` to show where the warning was created)`;
    console.error(`${warning}\n${hint}`);
    diverted.restore();
    expect(taken).toEqual([warning]);
    expect(printed).toBe(`${warning}\n${hint}\n`);
  },
);

test('of very much that was said on stderr the last is kept', () => {
  for (let i = 1; i <= 20_000; i++) process.stderr.write(`line ${i}\n`);
  diverted.restore();
  expect(printed).toHaveLength(100_000);
  expect(printed).toMatch(/line 19999\nline 20000\n$/);
});

test('whoever keeps a method of the console for good prints with it afterwards', () => {
  const { error } = console;
  diverted.restore();
  error('too late to be taken');
  expect([taken, printed]).toEqual([[], 'too late to be taken\n']);
});

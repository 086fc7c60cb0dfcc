import { expect, test } from '@jest/globals';
import { readScheme } from './read-scheme.js';

const read = (text: string) => readScheme(text, { file: 'f.yaml' });
const token = { id: 'x', writer: 'a:1', replicas: ['a:1', 'b:1', 'c:1'], initial: undefined };
const initial = { name: 'n', domain: { low: 2n, mid: 3n, high: 5n } };

test.each([
  ['readers separated by commas', 'token: x\nwriter: a:1\nreaders: b:1, c:1'],
  ['lines that end with CR', 'token: x\rwriter: a:1\rreaders: [b:1, c:1]\r'],
  ['readers separated by spaces', 'token: x\nwriter: a:1\nreaders: b:1 c:1'],
  ['several readers in one item', 'token: x\nwriter: a:1\nreaders:\n- b:1, c:1,'],
  ['capitalised keys', 'Tokens:\n- {TokenID: x, Writer: a:1, READERS: [b:1, c:1]}'],
  ['a list of one writer', '- {token-id: x, writers: [a:1], readers: [b:1, c:1]}'],
  ['host and port apart', '- {id: x, writer: {IP: a, Port: 1}, readers: [{port: 1, host: b}, c:1]}'],
  ['ids as keys', 'x: {writer: a:1, readers: [b:1, c:1]}'],
  ['ids as keys under tokens', 'tokens:\n  x: {writer: a:1, readers: [b:1, c:1]}'],
  ['ids as keys in a list', '- x: {writer: a:1, readers: [b:1, c:1]}'],
  ['labels as keys', 'first: {id: x, writer: a:1, readers: [b:1, c:1]}'],
  ['fields under token', '- token: {id: x, writer: a:1, readers: [b:1, c:1]}'],
  ['fields after an empty token', '- token:\n  id: x\n  writer: a:1\n  readers: [b:1, c:1]'],
  ['a list under another name', 'replication:\n- {id: x, writer: a:1, readers: [b:1, c:1]}'],
  ['a merge key', 'x-base: &b {writer: z:1, readers: [b:1, c:1]}\ntokens:\n- {writer: a:1, <<: *b, id: x}'],
])('a scheme with %s is read', (_, text) => {
  expect(read(text).tokens).toEqual([token]);
});

test('a list under tokens is read, and a domain as a mapping', () => {
  const text = 'tokens:\n- {id: x, writer: a:1, readers: [b:1, c:1], name: n, domain: {high: 5, low: 2, mid: 3}}';
  expect(read(text).tokens).toEqual([{ ...token, initial }]);
  expect(() => read(`${text}\nwriter: a:1`)).toThrow('unknown key "writer" beside tokens');
});

test('low, mid and high may stand beside the name', () => {
  const text = '{id: x, writer: a:1, readers: [b:1, c:1], name: n, low: 2, mid: 3, high: 5, Final: 0}';
  expect(read(text).tokens).toEqual([{ ...token, initial }]);
});

test.each([
  ['- token: {writer: a:1, readers: []}', '[0].token.token: is missing'],
  ['x: {writer: a:1, readers: []}\ny: {readers: []}', 'y.writer: is missing'],
  ['{id: x, writer: 5000, readers: []}', 'writer: "5000" is not host:port'],
  ['{id: x, writer: a:1, readers: [], name: n, low: 1, domain: [1, 2, 3]}', 'low: duplicates a part of domain'],
])('%j is refused with the cause', (text, cause) => {
  expect(() => read(text)).toThrow(cause);
});

test('state and timestamp are ignored with a note', () => {
  expect(read('- {id: x, writer: a:1, reader: [b:1, c:1], state: [1, 1], timestamp: 4}')).toMatchObject({
    tokens: [token],
    notes: ['f.yaml: ignored, because the servers derive it: state, timestamp'],
  });
});

test('hundreds of tokens share one anchor', () => {
  const others = Array.from({ length: 300 }, (_, i) => `- {<<: *first, id: ${i}}`);
  const { tokens } = read(['- &first {id: x, writer: a:1, readers: [b:1, c:1]}', ...others].join('\n'));
  expect([tokens.length, tokens[300]]).toEqual([301, { ...token, id: '299' }]);
});

test.each([100, 5_000])('nesting of %i levels is refused with the limit', (depth) => {
  expect(() => read('['.repeat(depth) + ']'.repeat(depth))).toThrow('nested deeper than the limit of 64');
});

test('an alias inside its own anchor is refused', () => {
  expect(() => read('&a [*a]')).toThrow('alias "a" has no anchor before it');
});

test.each([
  ['a Markdown code fence', '```yaml\ntoken: x\nwriter: a:1\n```'],
  ['a no-break space', 'token:\u00a0x\nwriter: a:1'],
])('%s is named as the cause', (cause, text) => {
  expect(() => read(text)).toThrow(cause);
});

test.each([
  ['the keys of an item', '- token: 1\n\twriter: a:1\n\treaders: [b:1]', 2],
  ['a key after a list in brackets', '- readers: [b:1]\n\twriter: a:1\n\ttoken: 1', 2],
  ['a key after a quoted value', '- token: "1"\n\twriter: a:1', 2],
  ['the items of a list', 'token: 1\nwriter: a:1\nreaders:\n\t- b:1', 4],
  ['the second line of a list in brackets', 'token: 1\nwriter: a:1\nreaders: [b:1,\n\tc:1]', 4],
  ['a key after spaces', '- token: "1"\n \twriter: a:1', 2],
  ['a key after a dash', '-\ttoken: 1\n  writer: a:1', 1],
  ['a line of a file with carriage returns', '- token: "1"\r\twriter: a:1\r', 2],
])('a tab that indents %s is named, with its line', (_, text, line) => {
  expect(() => read(text)).toThrow(new RegExp(`line ${line}, column \\d+: Tabs are not allowed as indentation`));
});

test('a tab that YAML allows is accepted, and is not blamed for another error', () => {
  const text = 'token:\tx\n\t# a comment\nwriter: a:1\t# another\n\t\nreaders:\t[b:1]';
  expect(read(text).tokens).toHaveLength(1);
  expect(() => read(`${text} c:1`)).toThrow('Unexpected scalar');
});

import { describe, expect, test } from '@jest/globals';
import { readHistory, type ReadOptions } from './index.js';

/** Each operation as `key f expected value outcome`. */
function read(text: string, options?: ReadOptions): string[] {
  return readHistory(text, options).map(({ key, f, expected, value, outcome, mismatch }) =>
    [
      key,
      f,
      JSON.stringify(expected),
      (f !== 'read' || outcome === 'ok') && JSON.stringify(value),
      mismatch ? 'mismatch' : outcome,
    ]
      .filter(Boolean)
      .join(' '),
  );
}

const events = [
  '0 :invoke :write 7',
  '1 :invoke :cas [7 8]',
  ':nemesis :info :start nil',
  '0 :ok :write 7',
  '1 :info :cas :timed-out',
  '0 :invoke :read nil',
  '0 :fail :read :timed-out',
  '0 :invoke :read nil',
  '0 :ok :read 8',
  '2 :invoke :cas [nil 9]',
].map((line) => /(\S+) (\S+) (\S+) (.*)/.exec(line)!.slice(1) as [string, string, string, string]);

const maps = events.map(
  ([process, type, f, value]) => `{:process ${process}, :type ${type}, :f ${f}, :value ${value}}`,
);
const log = (prefix: string, gap = '\t') => events.map((fields) => prefix + fields.join(gap));
const json = (edn: string) =>
  edn
    .replace(/:(\S+)/, '"$1"')
    .replace('nil', 'null')
    .replace(' ', ',');

describe.each<[string, string[]]>([
  ['EDN maps', maps],
  ['an EDN vector', ['[', ...maps, ']']],
  ['an EDN list with comments', ['; a "run" [', `(${maps.join(' ; } \n')})`]],
  ['EDN in one line', [`[${maps.join(' ')}]`]],
  ['EDN maps over several lines', maps.flatMap((map) => map.split(','))],
  ['EDN records', maps.map((map) => `#jepsen.history.Op${map}`)],
  ['EDN with falling times', maps.map((map, i) => map.replace('}', ` :time ${100 - i} :index ${i}}`))],
  [
    'EDN with any other fields',
    maps.map((map) =>
      map.replace(
        '}',
        ' :error [#{:a} "x\\"}\n;y" \\} 1/2 #inst "2020" #object[A 0x1f "b"] {[1] ##NaN}] #_ #_ :f :add}',
      ),
    ),
  ],
  ['an old log', log('INFO  jepsen.util - ')],
  ['a log with spaces', log('INFO  jepsen.util - ', '   ')],
  ['a log with threads', log('INFO [2021-05-04 10:00:01,250] jepsen worker 3 - jepsen.util ')],
  ['a log with dates first', log('2021-05-04 10:00:01,250{GMT}\tINFO\t[jepsen worker 3] jepsen.print: ')],
  ['a log with errors', log('jepsen.util: ').map((line) => `${line}\tindeterminate: "no reply ]`)],
  [
    'a log with other lines and an analysis',
    [
      '[main] Running test',
      ...log('jepsen.util - ').flatMap((line) => [line, '\tat a.b(c.clj:1)']),
      ...maps,
      ...log(''),
    ],
  ],
  ['a history.txt', log('')],
  [
    'JSON lines without keys and times',
    events
      .map((fields) => fields.map(json))
      .map(([process, type, f, value]) => `{"process":${process},"type":${type},"f":${f},"value":${value}}`),
  ],
])('%s', (_, lines) => {
  test.each(['\n', '\r\n', '\r'])('gives the same operations in the same order, with line ends %j', (end) => {
    const text = `\uFEFF${lines.join('\n').replaceAll('\n', end)}`;
    expect(read(text)).toEqual([
      'register write 7 ok',
      'register cas 7 8 info',
      'register read fail',
      'register read 8 ok',
      'register cas null 9 info',
    ]);
    const [write, cas, failed] = readHistory(text);
    expect([cas!.start < write!.end!, write!.end! < failed!.start]).toEqual([true, true]);
  });
});

test('without times, an operation starts and ends at its line numbers', () => {
  expect(readHistory(`\n${maps.join('\n')}`)[0]).toMatchObject({ start: 2, end: 5 });
});

test('get, put and append take their key from a field', () => {
  const text = `{:process 0 :type :invoke :f :put :key "a" :value "x\\n\\u00e9"} {:process 0 :type :ok :f :put}
    {:process 0 :type :invoke :f :append :key 5 :value "y"} {:process 1 :type :invoke :f :get :key :b}`;
  expect(read(text)).toEqual(['a write "x\\né" ok', '5 append "y" info', ':b read info']);
});

test('independent keys come from the tuples in the values', () => {
  const text = `0 :invoke :cas [4 [1 2]]\n0 :ok :cas [4 [1 2]]\n0 :invoke :read [5 nil]\n0 :ok :read [5 3]
    0 :invoke :write [6 1]\n0 :info :write :timeout`;
  expect(read(text)).toEqual(['4 cas 1 2 ok', '5 read 3 ok', '6 write 1 info']);
});

test.each([
  ['-3', -3],
  ['2.5', 2.5],
  ['4N', 4],
  ['9007199254740993', '9007199254740993'],
  ['false', false],
  [':a', ':a'],
])('the EDN value %s is %j', (written, value) => {
  expect(readHistory(`0 :invoke :write ${written}`)[0]!.value).toBe(value);
});

test('a failed cas is a mismatch only on request, and a failed write never', () => {
  const text = '0 :invoke :cas [1 2]\n0 :fail :cas [1 2]\n0 :invoke :write 1\n0 :fail :write 1';
  expect(read(text)).toEqual(['register cas 1 2 fail', 'register write 1 fail']);
  expect(read(text, { failedCasIsMismatch: true })).toEqual(['register cas 1 2 mismatch', 'register write 1 fail']);
});

test.each([
  [`${maps[0]}\n{:process 1\n:type :invoke :f :txn}`, 'line 2: f: "txn" is not read, write, cas, append'],
  [`${maps[0]}\n{:process 1\n:type :ok :f :read}`, 'line 2: process 1 has no pending operation to complete'],
  [`[${maps[0]}\n${maps[1]}`, 'line 1: is not EDN ([ is never closed)'],
  [`${maps[0]}\n{:process 1 :value [1 2}`, 'line 2: is not EDN (} does not match the [ in line 2)'],
  [`${maps[0]}\n]`, 'line 2: is not EDN (] closes nothing)'],
  [`${maps[0]}\n{:process 1 :value}`, 'line 2: is not EDN (a map has a key without a value)'],
  [`${maps[0]}\n{:error "a}\n${maps[1]}`, 'line 2: is not EDN (a string is never closed)'],
  [`${maps[0]}\noops`, 'line 2: is not an EDN map'],
  ['0 :invoke :write 1\n0 :done :write 1', 'line 2: is not an operation such as 0 :invoke :write 1'],
  ['jepsen.util - 0 :invoke :read nil\njepsen.util - 0 :ok', 'line 2: is not an operation such as 0 :invoke :write 1'],
  ['0 :invoke :read nil\n0 :ok :read', 'line 2: value: is missing: write nil if there is none'],
  ['0 :invoke :cas [1', 'line 1: is not EDN ([ is never closed)'],
  ['0 :invoke :write [1 2]\n1 :invoke :read nil', 'line 2: key: is missing, but line 1 has one'],
  ['0 :invoke :read nil\n0 :ok :read [1 2]', 'line 2: has a different key than its invocation in line 1'],
  ['\nprocess,type\n0,invoke', 'line 2: is not JSON or EDN, and no line is an operation of a Jepsen log'],
  ['[\n{"process":0}]', "line 1: this is a JSON array: write one object per line, for example with jq -c '.[]'"],
])('%j is refused: %s', (text, message) => {
  expect(() => readHistory(text)).toThrow(expect.objectContaining({ code: 'invalid_argument', message }));
});

// The server `c:1` has been replaced by the disk `new` at the address `d:1`.
import { expect, test } from '@jest/globals';
import type { LayoutReport } from '../protocol.js';
import type { Layout } from './layout.js';
import { locateScheme } from './scheme-addresses.js';

const serversOf = (...ids: string[]) => ids.map((id) => ({ id, address: id }));
const layout: Layout = { nodes: serversOf('a:1', 'c:1'), registers: [], tokens: [], fingerprints: ['first'] };
const replaced = [{ id: 'c:1', address: 'd:1', disk: 'new', version: 1 }];

/** The addresses of a scheme's servers. `running` has the id and the disk of the server at each further address. */
function locate(scheme: string[], running: Record<string, readonly string[]>): string[] {
  const servers: typeof running = { 'a:1': ['a:1', 'first'], ...running };
  const polls = locateScheme(layout, serversOf(...scheme));
  let next = polls.next([]);
  while (!next.done) {
    const answering = next.value.nodes.filter(({ id, address }) => servers[address]?.[0] === id);
    const reports = answering.map(({ id, address }) => ({ node: id, disk: servers[address]![1], layout, replaced }));
    next = polls.next(reports as unknown as LayoutReport[]);
  }
  return next.value.map(({ address }) => address);
}

test.each([
  ['while it runs there', { 'd:1': ['c:1', 'new'] }],
  ['while it is down', {}],
  ['although its former disk answers at the old one', { 'c:1': ['c:1', 'old'], 'd:1': ['c:1', 'new'] }],
])('a replaced server keeps its new address %s', (_, running) => {
  expect(locate(['a:1', 'c:1', 'e:1'], running)).toEqual(['a:1', 'd:1', 'e:1']);
});

test('a replaced server that answers at its first address moves back there', () => {
  expect(locate(['a:1', 'c:1'], { 'c:1': ['c:1', 'new'] })).toEqual(['a:1', 'c:1']);
});

test('a scheme that names a server by its new address is refused with the id to write', () => {
  expect(() => locate(['a:1', 'd:1'], { 'd:1': ['c:1', 'new'] })).toThrow('write c:1 in its place');
});

test('a new server may take the address of a member that is gone', () => {
  expect(locate(['a:1', 'd:1'], { 'd:1': ['d:1', 'empty'] })).toEqual(['a:1', 'd:1']);
});

import { runInNewContext } from 'node:vm';
import { expect, test } from '@jest/globals';
import { LoneNode } from '../test/lone-node.js';
import type { RegisterCommand } from './protocol.js';

const set = { writer: 'any', replicas: ['S1'] };
const nodes = [{ id: 'S1', address: 'a:1' }];
const first = { nodes, registers: [{ key: '*', ...set }], tokens: [], fingerprints: ['f'] };
const write = (value: unknown, key: unknown = 'color') => ({ type: 'write', key, value });

function start() {
  const node = new LoneNode({ self: 'S1', members: ['S1'], replicaSetOf: () => set }).beKnown();
  const ask = (command: unknown) => node.answers.get(node.invoke(command as RegisterCommand));
  ask(write(Buffer.from('red')));
  return { node, ask };
}

function detached(): Uint8Array {
  const value = new Uint8Array(2);
  structuredClone(value, { transfer: [value.buffer] });
  return value;
}

const wrongValues = ['blue', '2', undefined, null, 5, {}, [1, 300], ['a'], new ArrayBuffer(2), new Float32Array([0.5])];

test.each<[string, unknown]>([
  ...wrongValues.map((value): [string, unknown] => ['value', write(value)]),
  ['command', write(detached())],
  ['command', null],
  ['command', 'read'],
  ['type', { type: 'put' }],
  ['type', { type: 'constructor' }],
  ['key', write(Buffer.from('a'), Buffer.from('color'))],
  ['key', { type: 'read' }],
  ['key', { type: 'delete', key: ['color'] }],
  ['key', { type: 'inspect', key: null }],
  ['keys', { type: 'consult', keys: 'color' }],
  ['keys', { type: 'consult', keys: [null] }],
  ['from', { type: 'cells', from: Symbol('from'), limit: 1 }],
  ['address', { type: 'replace', node: 'S2', disk: '0'.repeat(16) }],
  ['nodes', { type: 'layout', learn: {} }],
  ['replicas', { type: 'layout', proposal: { ...first, registers: [{ key: '*', writer: 'any' }] } }],
  ['command', { type: 'layout', learn: { ...first, note: 1n } }],
  ['ballot', { type: 'layout', learn: first, ballot: 5 }],
])('a wrong %s is refused, stores nothing, and leaves the node serving (%#)', (field, command) => {
  const { node, ask } = start();
  const before = new Map(node.stored);
  const error = { code: 'invalid_argument', definite: true, message: expect.stringMatching(`^${field}: `) };
  expect(ask(command)).toMatchObject({ type: 'error', error });
  expect(node.stored).toEqual(before);
  expect(ask({ type: 'read', key: 'color' })).toMatchObject({ value: Buffer.from('red') });
});

test.each<[string, unknown, number[]]>([
  ['a view with an offset', new Uint8Array([9, 1, 2, 9]).subarray(1, 3), [1, 2]],
  ['a Uint8Array of another realm', runInNewContext('new Uint8Array([1, 2])'), [1, 2]],
  ['an array of bytes', [1, 255], [1, 255]],
  ['an array-like object', { length: 1, 0: 7 }, [7]],
  ['an Int8Array', new Int8Array([-2]), [254]],
  ['a Uint16Array of bytes', new Uint16Array([1, 2]), [1, 2]],
  ['the empty string', '', []],
])('%s is stored, and read back after a restart', (_, value, bytes) => {
  const { node, ask } = start();
  expect(ask(write(value))).toMatchObject({ type: 'written' });
  node.restart();
  expect(ask({ type: 'read', key: 'color' })).toMatchObject({ value: Buffer.from(bytes) });
});

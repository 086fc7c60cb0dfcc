import { beforeEach, expect, test } from '@jest/globals';
import { Effects, type Input } from '@synod/kernel';
import { registerKeys, type RegisterProtocol, type RegisterRecord, type MemberState } from '@synod/register';
import { EventLog, Listeners } from '@synod/server';
import { CellSizes } from '@synod/transport/server/registers';
import { Adoptions } from './adoptions.js';
import { MembershipEvents } from './membership-events.js';
import { RegisterObserver } from './register-observer.js';

const wake: Input<RegisterProtocol> = { kind: 'wake' };

let events: EventLog;
let adoptions: Adoptions;
let observer: RegisterObserver;
let changes: string[];
let ready: boolean;
let isMoved: boolean;
beforeEach(() => {
  events = new EventLog('S1');
  adoptions = new Adoptions();
  const gate = { changes: new Listeners<'state' | 'figures'>() };
  changes = [];
  gate.changes.add((change) => changes.push(change));
  ready = false;
  isMoved = false;
  observer = new RegisterObserver(
    gate,
    { adoptions, sizes: new CellSizes() },
    new MembershipEvents(
      events,
      async () => ready,
      () => isMoved,
    ),
  );
});

function released(
  input: Input<RegisterProtocol>,
  ...records: (readonly [key: string, record: RegisterRecord])[]
): void {
  const effects = new Effects<RegisterProtocol>();
  for (const [key, record] of records) effects.put(key, record);
  observer.released(effects, input);
}

const node = (standing: MemberState) =>
  [registerKeys.node, { kind: 'node', identity: '1', incarnation: '2', standing }] as const;
const known = (peer: string) => [registerKeys.known(peer), { kind: 'known' }] as const;
const cell = (key: string) =>
  [
    registerKeys.cell(key),
    { kind: 'cell', set: 1, counter: 1, writer: 'S1', incarnation: '1', value: undefined },
  ] as const;

/** The kinds of the logged events, once all pending queries are answered. */
async function kinds(): Promise<string[]> {
  await new Promise(setImmediate);
  return events.last(100).map(({ kind }) => kind);
}

test('links, and how the node stands, are reported at once; what else it does is not', () => {
  released(wake, cell('a'));
  released({ kind: 'invoke', id: 1, command: { type: 'status' } });
  expect(changes).toEqual([]);
  released({ kind: 'link', peer: 'S2', up: false });
  released(wake, known('S2'));
  released(wake, node('lost'));
  expect(changes).toEqual(['state', 'state', 'state']);
});

test('it is logged once that a node is ready, however many of its peers come to know it', async () => {
  released(wake, node('member'));
  released(wake, known('S2'));
  expect(await kinds()).toEqual([]);
  ready = true;
  released(wake, known('S3'));
  released(wake, known('S4'));
  expect(await kinds()).toEqual(['server-ready']);
});

test('it is logged what becomes of a lost disk', async () => {
  released(wake, node('lost'));
  expect(await kinds()).toEqual(['recovery-started']);
  released(wake, node('copying'));
  expect(await kinds()).toEqual(['recovery-started']);
  ready = true;
  released(wake, node('member'));
  expect(await kinds()).toEqual(['recovery-started', 'recovery-finished', 'server-ready']);
});

test('a disk that restarts after its claim is logged as recovering, and not as a replacement', async () => {
  released(wake, node('copying'));
  released(wake, node('member'));
  expect(await kinds()).toEqual(['recovery-started', 'recovery-finished']);
});

test('it is logged what becomes of a disk that replaces another', async () => {
  const replaced = (done: boolean) =>
    [
      registerKeys.replacement('S1'),
      { kind: 'replacement', version: 1, disk: '00000000000000a1', address: 'h:1', done },
    ] as const;
  released(wake, node('waiting'));
  isMoved = true;
  released(wake, node('copying'), replaced(false));
  released(wake, node('member'), replaced(true));
  expect(await kinds()).toEqual(['replacement-waiting', 'replacement-started', 'replacement-finished']);
});

test('a node that stops before it knows whether it is ready logs nothing', async () => {
  observer = new RegisterObserver(
    { changes: new Listeners() },
    { adoptions, sizes: new CellSizes() },
    new MembershipEvents(
      events,
      () => Promise.reject(new Error('stopping')),
      () => false,
    ),
  );
  released(wake, known('S2'));
  expect(await kinds()).toEqual([]);
});

test('who watches a register hears of each new cell of it, and of no other, until the end of the watch', () => {
  let heard = 0;
  const stop = adoptions.add('a/b', () => heard++);
  const stopOther = adoptions.add('a/b', () => {});
  released(wake, cell('a/b'), cell('b'));
  expect(heard).toBe(1);
  stop();
  stop();
  released(wake, cell('a/b'));
  expect(heard).toBe(1);
  stopOther();
  const again = adoptions.add('a/b', () => heard++);
  stopOther(); // takes nothing away from who came later
  released(wake, cell('a/b'));
  expect(heard).toBe(2);
  again();
});

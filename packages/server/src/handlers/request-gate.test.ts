import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Effects, MemoryNetwork, MemoryStorage, NodeLoop, systemClock } from '@synod/kernel';
import { Metrics } from '@synod/metrics';
import { Backlog, Silences } from '@synod/rpc/server';
import { Members } from '../members.js';
import { EventLog } from '../observation/event-log.js';
import { Counter, type CounterProtocol } from '../testing/counter.js';
import { RequestGate } from './request-gate.js';

const metrics = new Metrics({ server: 'S1', now: () => 0 });
afterEach(() => metrics.close());
const silence = new Silences(systemClock);
const events = new EventLog('S1');
const members = new Members({ id: 'S1', cluster: { id: 'test', servers: [] } }, events);
const instruments = { server: 'S1', metrics, events, members, silence, backlog: new Backlog() };
const counter = new Counter(instruments, ['S1']);

const open = (definition = counter.definition) =>
  NodeLoop.open<CounterProtocol>({
    self: 'S1',
    definition,
    storage: new MemoryStorage(),
    transport: new MemoryNetwork<CounterProtocol['message']>().transport('S1'),
    clock: systemClock,
    onFatal: (error) => {
      throw error;
    },
  });

let loop: NodeLoop<CounterProtocol>;
beforeEach(async () => {
  loop = await open();
});
afterEach(() => loop.stop());

const add = { type: 'add', amount: 2 } as const;

test('callers reach the machine from the opening to the closing; others are turned away, never synchronously', async () => {
  const gate = new RequestGate<CounterProtocol>(instruments);
  let early = true;
  const first = gate.ask(add, 'total').finally(() => (early = false));
  expect(early).toBe(true);
  await expect(first).rejects.toMatchObject({ code: 'not_ready', message: 'S1 is starting; nothing was done' });
  gate.open(loop);
  expect(await gate.ask(add, 'total')).toEqual({ type: 'total', total: 2 });
  gate.close();
  await expect(gate.ask(add, 'total')).rejects.toMatchObject({
    code: 'unavailable',
    message: 'S1 is stopping; nothing was done',
  });
});

test('what entered before the closing is answered, and draining waits for it', async () => {
  const gate = new RequestGate<CounterProtocol>(instruments);
  gate.open(loop);
  let answered = false;
  gate.invoke(add, () => (answered = true));
  gate.close();
  expect(gate.underWay).toBe(1);
  await gate.drained(60_000);
  expect(answered).toBe(true);
  expect(gate.underWay).toBe(0);
});

test('what belongs to something that entered reaches the machine after the closing, until the loop has ended', async () => {
  class WideGate extends RequestGate<CounterProtocol> {
    within(): Promise<unknown> {
      return new Promise((resolve) => this.invokeWithin(add, resolve));
    }
  }
  const gate = new WideGate(instruments);
  expect(gate.refusal).toMatchObject({ code: 'not_ready' });
  gate.open(loop);
  expect(gate.refusal).toBeUndefined();
  gate.close();
  expect(gate.refusal).toMatchObject({ code: 'unavailable' });
  expect(await gate.within()).toEqual({ type: 'total', total: 2 });
  await loop.stop();
  await expect(gate.within()).rejects.toMatchObject({ code: 'unavailable' });
});

test('a request in flight when the loop ends fails with the cause and an unknown outcome', async () => {
  const mute = { wakeAt: undefined, step: () => new Effects<CounterProtocol>() };
  const ending = await open({ ...counter.definition, recover: () => ({ add: () => {}, build: () => mute }) });
  const gate = new RequestGate<CounterProtocol>(instruments);
  gate.open(ending);
  const asked = gate.ask(add, 'total');
  await ending.stop();
  const cause = new Error('no disk');
  gate.close(cause);
  gate.abandon(cause);
  const message = 'S1 stopped before it answered (no disk); the outcome is unknown';
  await expect(asked).rejects.toMatchObject({ code: 'unavailable', definite: false, message, cause });
  const refusal = 'S1 has ended (no disk); nothing was done';
  await expect(gate.ask(add, 'total')).rejects.toMatchObject({ definite: true, message: refusal, cause });
});

test('draining waits for what an application does beside the machine, but not longer than it may', async () => {
  class BusyGate extends RequestGate<CounterProtocol> {
    searches = 1;
    override get underWay(): number {
      return super.underWay + this.searches;
    }
  }
  const gate = new BusyGate(instruments);
  await gate.drained(0);
  expect(gate.underWay).toBe(1);
  const drained = gate.drained(60_000);
  gate.searches = 0;
  await drained;
});

test('who watches the report hears of changes until the end of the watch', () => {
  const gate = new RequestGate<CounterProtocol>(instruments);
  const heard: string[] = [];
  const stop = gate.onChange((change) => heard.push(change));
  gate.changes.notify('state');
  stop();
  gate.changes.notify('state');
  expect(heard).toEqual(['state']);
  expect(gate.changes.isEmpty).toBe(true);
});

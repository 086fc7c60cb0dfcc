import { expect, test } from '@jest/globals';
import type { Input, Output, TracedMessage } from '@synod/kernel';
import type { ServedProtocol } from '../served-protocol.js';
import { MessageTrace } from './message-trace.js';

const question = { type: 'ask' };
const input: Input<ServedProtocol> = { kind: 'deliver', from: 'S2', message: question };
const output: Output<ServedProtocol> = { persist: [], complete: [], send: [{ to: 'S2', message: { type: 'tell' } }] };

function open(isSilent = false) {
  const calls: string[] = [];
  const narrator = {
    watch: (isOn: boolean) => void calls.push(`watch ${isOn}`),
    contentsOf: ({ type }: { readonly type: string }) => [type, 'x'.repeat(1000)],
    follow() {
      calls.push('follow');
      return 'S1 answered.';
    },
  };
  const describer = { subjectOf: () => 'one', narrator };
  const trace = new MessageTrace<ServedProtocol>('S1', describer, (message) => (isSilent ? undefined : message));
  const traced: TracedMessage[] = [];
  const listen = () => trace.listeners.add((message) => traced.push(message));
  return { trace, calls, traced, listen };
}

test('a receipt is reported once its step is durable, with bounded contents and the reaction', () => {
  const { trace, traced, listen } = open();
  listen();
  trace.received(question);
  expect(traced).toEqual([]);
  trace.released(input, output);
  expect(traced).toMatchObject([
    { sent: false, from: 'S2', to: 'S1', contents: ['ask', `${'x'.repeat(400)}…`], reaction: 'S1 answered.' },
    { sent: true, from: 'S1', to: 'S2', type: 'tell' },
  ]);
});

test('an answer that a silence withholds is not said to be sent', () => {
  const { trace, traced, listen } = open(true);
  listen();
  trace.received(question);
  trace.released(input, output);
  expect(traced[0]?.reaction).toBe('S1 answered; but it is silent, so nothing was sent.');
});

test('the narrator works only while somebody listens, and learns of each gap', () => {
  const { trace, calls, listen } = open();
  trace.released(input, output);
  const stop = listen();
  trace.released(input, output);
  stop();
  trace.released(input, output);
  expect(calls).toEqual(['watch true', 'follow', 'watch false']);
});

test('the effect of a message to the server itself is reported with the messages that it caused', () => {
  const { trace, traced, listen } = open();
  listen();
  trace.released({ kind: 'deliver', from: 'S1', message: { type: 'promise' } }, output);
  expect(traced).toMatchObject([{ sent: true, to: 'S2' }]);
  expect(traced[0]?.contents?.at(-1)).toBe('On its own promise, S1 answered.');
});

import { test } from '@jest/globals';
import { simulate } from '@synod/simulator';
import { ledgerLifecycle } from './simulation/index.js';

test('no history loses a word or mixes with another, whatever the operator starts', () => {
  simulate(ledgerLifecycle, { from: 1, to: 10, complete: false });
}, 60_000);

test('an empty disk that becomes a replacement does not stop a server whose empty disk it has met', () => {
  simulate(ledgerLifecycle, { from: 422357276, to: 422357276, complete: false });
});

test('an empty disk does not admit another one into a history, beside a founder that never met that server', () => {
  simulate(ledgerLifecycle, { from: 104811316, to: 104811316, complete: false });
});

test('a replacement that lost its first write is judged as an empty disk', () => {
  simulate(ledgerLifecycle, { from: 829771610, to: 829771610, complete: false });
});

test('(large) the same for more seeds, in which every kind of fault and answer occurs', () => {
  simulate(ledgerLifecycle, { from: 11, to: 200 });
}, 300_000);

import { expect, test } from '@jest/globals';
import { after, freshBank, noonMs } from '../../test/bank.js';
import { large, viewFrame } from '../../test/frame.js';
import type { News } from '../model/input.js';

function call(sequence: number, name: string): News {
  const method = `AdminService/${name}`;
  const about = { kind: 'admin-call', message: `somebody called ${method}`, fields: { method } };
  return { type: 'event', missed: 0, event: { sequence, server: 'S1', timeMs: noonMs, level: 'info', ...about } };
}

test('the admin calls that the menu makes are shown only with all levels; other admin calls always', () => {
  const model = after(freshBank(), call(1, 'SetLinks'), call(2, 'Silence'), call(3, 'Shutdown'));
  const called = (text: string) => text.match(/(?<=AdminService\/)\w+/g);
  expect(called(viewFrame('events', model))).toEqual(['Shutdown']);
  expect(called(viewFrame('cluster', model, {}, large))).toEqual(['Shutdown']);
  expect(called(viewFrame('events', model, { level: 'debug' }))).toEqual(['SetLinks', 'Silence', 'Shutdown']);
});

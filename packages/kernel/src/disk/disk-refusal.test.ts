import { expect, test } from '@jest/globals';
import { fieldsOf } from '../error-fields.js';
import { diskCut, supersededReason } from './disk-refusal.js';

test('the refusal of a superseded disk keeps the wording that released servers send and store', () => {
  const released = 'S2 remembers that another disk of S1 has superseded this one (old)';
  expect(supersededReason('S2', 'S1', 'old')).toBe(released);
  expect(fieldsOf(diskCut(released))).toEqual({ supersededAccordingTo: 'S2' });
});

test('a disk that has lost writes is not superseded, whatever its server is called', () => {
  expect(fieldsOf(diskCut('S2 remembers write 9 of superseded, whose disk has lost those after 7'))).toEqual({});
});

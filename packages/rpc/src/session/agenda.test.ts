import assert from 'node:assert/strict';
import { expect, test } from '@jest/globals';
import { Agenda } from './agenda.js';
import { Backlog } from './backlog.js';

class CountingSet extends Set<number> {
  looks = 0;

  override delete(number: number): boolean {
    this.looks++;
    return super.delete(number);
  }
}

const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

function agendaOf(count: number): { readonly agenda: Agenda<string>; readonly left: () => number[] } {
  const agenda = new Agenda<string>({ backlog: new Backlog(), askedBytes: () => 0 });
  for (const number of numbers(0, count)) assert.equal(agenda.add({ number, request: '' }), true);
  const left: number[] = [];
  return {
    agenda,
    left() {
      for (; agenda.first; agenda.removeFirst()) left.push(agenda.first.number);
      return left;
    },
  };
}

test('withdrawn operations leave it, the rest stays in order, and unknown numbers are left to the caller', () => {
  const { agenda, left } = agendaOf(6);
  agenda.removeFirst();
  const withdrawn = new Set([0, 2, 4, 99]);
  agenda.remove(withdrawn);
  expect([...withdrawn]).toEqual([0, 99]);
  expect(left()).toEqual([1, 3, 5]);
});

test('to look for many takes one pass, not one for each', () => {
  const { agenda, left } = agendaOf(10_000);
  const strangers = new CountingSet(numbers(1_000_000, 1_100_000));
  agenda.remove(strangers);
  expect(strangers.looks).toBe(10_000);
  expect(left()).toHaveLength(10_000);
});

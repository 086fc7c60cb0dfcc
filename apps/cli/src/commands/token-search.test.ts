import { once } from 'node:events';
import { expect, test } from '@jest/globals';
import { SynodError, type CallOptions } from '@synod/client';
import { encodeToken } from '@synod/tokens';
import { awaitSearch } from './token-search.js';

const limits = { timeoutMs: 30, includesSearch: false, onProgress() {} };

function registerOf(high: bigint) {
  const value = encodeToken({ kind: 'written', name: 'a', domain: { low: 0n, mid: 0n, high }, partial: undefined });
  return async () => ({ value, tag: [1, 'S1'] as const });
}

async function neverAnswered({ signal }: CallOptions): Promise<never> {
  await once(signal!, 'abort');
  throw new SynodError('cancelled', 'cancelled by the caller', { definite: false });
}

test('a search outlasts the default timeout while the servers answer, and is reported', async () => {
  const lines: string[] = [];
  let finish: (result: string) => void = () => {};
  const make = (options: CallOptions) => {
    expect(options.timeoutMs).toBe(Infinity);
    return Promise.race([neverAnswered(options), new Promise((resolve) => (finish = resolve))]);
  };
  const onProgress = (line: string) => lines.push(line) === 10 && finish('found');
  expect(await awaitSearch({ make, readRegister: registerOf(10_000_000n) }, { ...limits, onProgress })).toBe('found');
  expect(lines[9]).toMatch(/^searching 10,000,000 numbers for the least hash: \d+ s so far$/);
});

test('a timeout that the user has set ends the search, and its error names both', async () => {
  let timeOut = () => {};
  const make = (options: CallOptions) => {
    expect(options.timeoutMs).toBe(limits.timeoutMs);
    return new Promise((_, reject) => (timeOut = () => reject(new SynodError('deadline', 'not answered'))));
  };
  const given = { ...limits, includesSearch: true, onProgress: () => timeOut() };
  const result = awaitSearch({ make, readRegister: registerOf(10_000_000n) }, given);
  await expect(result).rejects.toThrow(/^the search of 10,000,000 numbers .* --timeout$/);
});

test('a large write ends with the failure of its servers, and keeps its unknown outcome', async () => {
  const readRegister = () => Promise.reject(new SynodError('no_quorum', 'no majority'));
  const result = awaitSearch({ make: neverAnswered, readRegister, numbers: 10_000_000n }, limits);
  await expect(result).rejects.toMatchObject({ code: 'no_quorum', message: 'no majority', definite: false });
});

test('a read that no search explains is not waited for', async () => {
  const result = awaitSearch({ make: neverAnswered, readRegister: registerOf(25n) }, limits);
  await expect(result).rejects.toThrow('was not answered');
});

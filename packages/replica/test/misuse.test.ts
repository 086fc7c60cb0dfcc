import { expect, jest, test } from '@jest/globals';
import { startReplica } from '../src/start-replica.js';
import { startTestCluster } from '../src/testing/index.js';

test('startReplica warns of an unknown option, even if the start then fails', async () => {
  const emitWarning = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const options = { cluster: 'c', servers: [], id: 'S1', dataDir: 'd', diskIo: 'auto', acceptChangedOutcomes: true };
  await expect(startReplica(options as never)).rejects.toMatchObject({ code: 'config' });
  expect(emitWarning.mock.calls.map(([message]) => message)).toEqual([
    'startReplica: unknown option "dataDir" is ignored; the nearest known option is "dataDirectory"',
  ]);
});

test('a switch that is no boolean, and options that are no object, get a warning', async () => {
  const emitWarning = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  emitWarning.mockClear();
  await expect(startReplica({ replacement: 'false' } as never)).rejects.toMatchObject({ code: 'config' });
  const cluster = await startTestCluster({ servers: 1, machine: () => ({ apply: (n: number) => n }) });
  try {
    await cluster.replica('S1').submit(1, 'order-17' as never);
  } finally {
    await cluster.stop();
  }
  expect(emitWarning.mock.calls.map(([message]) => message)).toEqual([
    expect.stringContaining(`startReplica: unknown value 'false' of the option "replacement"`),
    expect.stringContaining("submit: 'order-17' is ignored"),
  ]);
});

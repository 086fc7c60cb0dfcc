import { expect, jest, test } from '@jest/globals';
import { startReplica } from '../start-replica.js';

test('startReplica warns of an unknown option, even if the start then fails', async () => {
  const emitWarning = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const options = { cluster: 'c', servers: [], id: 'S1', dataDir: 'd', diskIo: 'auto', acceptChangedOutcomes: true };
  await expect(startReplica(options as never)).rejects.toMatchObject({ code: 'config' });
  expect(emitWarning.mock.calls.map(([message]) => message)).toEqual([
    'startReplica: unknown option "dataDir" is ignored; the nearest known option is "dataDirectory"',
  ]);
});

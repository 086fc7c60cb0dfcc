import { expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { Deadline } from '../calls/deadline.js';
import { ClientCore } from '../client-core.js';
import { openAccounts } from './open-accounts.js';

test('a refused opening is not sent again without time for an answer, so the refusal stays definite', async () => {
  const core = new ClientCore({ servers: ['127.0.0.1:1'] });
  jest.spyOn(core.servers, 'discover').mockReturnValue();
  jest
    .spyOn(core.servers.all[0]!.calls.ledger, 'openAccounts')
    .mockRejectedValueOnce(new SynodError('not_ready', 'start S3'))
    .mockRejectedValue(new SynodError('deadline', 'no answer', { definite: false }));
  const nearlyOver = new Deadline({}, 10_000, performance.now() - 9_760);
  const opening = openAccounts(core, [{ id: 'cy', home: 'S1' }], nearlyOver, undefined);
  await expect(opening.finally(() => core.close())).rejects.toMatchObject({ code: 'not_ready', definite: true });
});

import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { askAt } from './join-discovery.js';

/** The question fails before it uses the connection, so nothing is dialled. */
function replyAfter(error: SynodError): Promise<unknown> {
  return askAt('127.0.0.1:1', undefined, new AbortController().signal, () => Promise.reject(error));
}

test('a field distinguishes a TLS refusal from a server that does not answer', async () => {
  const reworded = connectionErrors.with(new SynodError('refused', 'reworded'), { isAboutTls: true });
  expect(await replyAfter(reworded)).toEqual({ type: 'refusal', reason: 'reworded' });
  const unreachable = new SynodError('unavailable', 'certificate.example:7001 cannot be reached');
  expect(await replyAfter(unreachable)).toMatchObject({ type: 'silence' });
});

import { afterEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { Connection } from '@synod/rpc/client';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { LedgerConnection } from './ledger-connection.js';

afterEach(() => {
  jest.restoreAllMocks();
});

/** The call is replaced, so nothing is dialled. */
function lookUpFailingWith(error: SynodError): Promise<unknown> {
  jest.spyOn(Connection.prototype, 'unary').mockRejectedValue(error);
  const ledger = new LedgerConnection('127.0.0.1:1');
  return ledger.lookup('A', 'id').finally(() => ledger.close());
}

test("a server that lacks a method is recognised by the error's field, not by its text", async () => {
  const reworded = connectionErrors.with(new SynodError('refused', 'reworded'), { unservedService: 'ledger' });
  await expect(lookUpFailingWith(reworded)).rejects.toThrow('needs ledger servers of a release after 0.2.0');
  const other = new SynodError('refused', 'this server does not serve ledger');
  await expect(lookUpFailingWith(other)).rejects.toBe(other);
});

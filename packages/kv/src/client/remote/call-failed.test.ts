import { status } from '@grpc/grpc-js';
import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { fieldsOf, withFields } from '@synod/kernel/internal/error-fields';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { EtcdError } from '../../protocol/errors.js';
import { callFailed } from './call-failed.js';
import { remoteReporter } from '../../protocol/reporter.js';
import { errorOf } from './transport.js';

test.each([
  [new EtcdError('noLeader'), 'etcdserver: no leader'],
  [new EtcdError('timedOut'), 'etcdserver: request timed out'],
  [errorOf({ code: status.RESOURCE_EXHAUSTED, details: 'too many; nothing was done' }, false), 'too many'],
  [withFields(new SynodError('unavailable', 'it is down, so it did nothing'), { summary: 'it is down' }), 'it is down'],
])('a failed call states one outcome, in place of that of %s', (cause, problem) => {
  const error = callFailed('put', cause, false);
  expect(error).toMatchObject({ message: `put failed: ${problem}; the outcome is unknown`, definite: false });
  expect(fieldsOf(error).problem).toBe(problem);
});

test('a failed call still tells that the port serves no store', () => {
  const cause = errorOf({ code: status.UNIMPLEMENTED, details: 'words' }, false);
  expect(connectionErrors.of(callFailed('import', cause, true)).unservedService).toBe('kv');
});

test("a warning takes the problem from the error's field", () => {
  const failure = withFields(new SynodError('unavailable', 'reworded'), { problem: 'it is down' });
  expect(remoteReporter({ endpoints: 'a:1' }).explain(failure)).toMatch(/^it is down\. Check/);
});

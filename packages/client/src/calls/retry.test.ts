import { expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { Deadline } from './deadline.js';
import { retry } from './retry.js';

test.each([
  ['had next to no time reports the absence before it', false, true, 'unavailable'],
  ['had enough time reports the deadline', true, true, 'deadline'],
  ['may have had an effect reports the deadline', false, false, 'deadline'],
])('a last try that %s', async (_, hasTime, definite, code) => {
  const deadline = new Deadline({}, 600_000);
  jest.spyOn(deadline, 'allowsRetry').mockReturnValue(hasTime);
  const errors = [
    new SynodError('unavailable', 'nobody listens'),
    new SynodError('deadline', 'too late', { definite }),
  ];
  const outcome = retry(deadline, new AbortController().signal, () => Promise.reject(errors.shift()!));
  await expect(outcome).rejects.toMatchObject({ code, definite });
});

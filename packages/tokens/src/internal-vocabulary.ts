// What the client shares with the servers beyond the public vocabulary. Like that, it loads no threads or files.
import { SynodError } from '@synod/kernel';

export { tokenKey } from './token-key.js';

export function unknownToken(id: string): SynodError {
  const advice = 'add it to the scheme, and run `synod cluster apply`';
  return new SynodError('unknown_token', `no token ${JSON.stringify(id)} is configured: ${advice}`);
}

/** For the error of a change that the token's writer has not answered. */
export const lostWriterAdvice =
  'Only its writer can change a token: start that server, or name another writer in the scheme and run `synod cluster apply`';

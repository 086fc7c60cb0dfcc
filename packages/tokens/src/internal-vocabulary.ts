// What the client shares with the servers beyond the public vocabulary. Like that, it loads no threads or files.
import { SynodError } from '@synod/kernel';

export { tokenKey } from './token-key.js';

export const unknownTokenAdvice = 'add it to the scheme, and run `synod cluster apply`';

export function unknownToken(id: string): SynodError {
  return new SynodError('unknown_token', `no token ${JSON.stringify(id)} is configured: ${unknownTokenAdvice}`);
}

export const newWriterAdvice = 'name another writer in the scheme and run `synod cluster apply`';

/** For the error of a change that the token's writer has not answered. */
export const lostWriterAdvice = `Only its writer can change a token: start that server, or ${newWriterAdvice}`;

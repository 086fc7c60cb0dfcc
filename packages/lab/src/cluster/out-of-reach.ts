import { SynodError, type NodeId } from '@synod/kernel';

/** The error for a server that was started elsewhere and does not respond. */
export function outOfReach(server: NodeId): SynodError {
  return new SynodError('unavailable', `${server} is not responding, and its data is not on this machine`);
}

/** Awaits a server's response. If none comes, the error names the server, which gRPC's own message does not. */
export async function naming<T>(server: NodeId, answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (!(error instanceof SynodError) || (error.code !== 'unavailable' && error.code !== 'deadline')) throw error;
    const { definite } = error;
    throw new SynodError('unavailable', `${server} is running but not responding`, { definite, cause: error });
  }
}

import { SynodError, type NodeId } from '@synod/kernel';

/** Why nothing is told of a server that was started elsewhere. */
export function outOfReach(server: NodeId): SynodError {
  return new SynodError('unavailable', `${server} is not responding, and its data is not on this machine`);
}

/** Waits for an answer of a server. If none comes it is named: what gRPC says of it tells an operator nothing. */
export async function naming<T>(server: NodeId, answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (!(error instanceof SynodError) || (error.code !== 'unavailable' && error.code !== 'deadline')) throw error;
    const { definite } = error;
    throw new SynodError('unavailable', `${server} is running but not responding`, { definite, cause: error });
  }
}

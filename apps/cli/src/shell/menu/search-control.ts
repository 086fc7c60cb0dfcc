import type { TokenRead } from '@synod/transport/client';
import type { TokenRequest } from '@synod/tui';

/** How a front end follows and cancels the hash search of a command. */
export interface SearchControl {
  /** Gets a line about once a second, while a search runs. */
  readonly onProgress: (line: string) => void;
  readonly signal?: AbortSignal;
  /** @internal Receives the result of a read. No server stores the final state that its search has found. */
  readonly onRead?: (read: TokenRead) => void;
  /** @internal Receives a request for a token when it begins, and again with its tag if it succeeds. */
  readonly onRequest?: (request: TokenRequest) => void;
}

/** @internal Sends a request for a token, and tells the front end about it. */
export async function reported<Answer extends Pick<TokenRead, 'tag'>>(
  request: TokenRequest,
  control: SearchControl | undefined,
  send: () => Promise<Answer>,
): Promise<Answer> {
  control?.onRequest?.(request);
  const answer = await send();
  control?.onRequest?.({ ...request, tag: answer.tag });
  return answer;
}

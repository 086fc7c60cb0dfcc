import { until } from '@synod/kernel/testing';

const hourMs = 3_600_000;

/**
 * Makes a gRPC call, lets its deadline pass as soon as `hasArrived` returns true, and settles as the call does. A short
 * real deadline would be unreliable: on a busy machine it can pass before the server has seen the request.
 */
export async function expireOnArrival<T>(
  call: (options: { timeoutMs: number }) => Promise<T>,
  hasArrived: () => boolean | Promise<boolean>,
): Promise<T> {
  const realSetTimeout = globalThis.setTimeout;
  // The first timer of more than an hour is the one that grpc-js sets for the caller's deadline.
  let expire: (() => void) | undefined;
  globalThis.setTimeout = new Proxy(realSetTimeout, {
    apply(target, _self, args: [() => void, number]): NodeJS.Timeout {
      const [callback, delayMs] = args;
      const timer = target(...args);
      if (delayMs > hourMs && expire === undefined) {
        expire = () => {
          clearTimeout(timer);
          callback();
        };
      }
      return timer;
    },
  });
  try {
    const outcome = call({ timeoutMs: 2 * hourMs });
    const expired = until(hasArrived, 'the request has arrived').then(() => expire?.());
    const [result] = await Promise.all([outcome, expired]);
    return result;
  } finally {
    globalThis.setTimeout = realSetTimeout;
  }
}

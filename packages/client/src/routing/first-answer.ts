import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/transport/client';
import { eitherSignal } from '../calls/arguments.js';
import { isPassing } from '../calls/retry.js';
import type { ServerLink } from './server-link.js';

/** A server that has not answered after this time keeps its chance, but the next one is asked too. */
const waitLimitMs = 250;

/**
 * Asks one server after the other, the next one as soon as one fails or lets us wait; the first answer wins and the
 * others are given up. Rejects with `unavailable` if none answers and any of them might later.
 */
export async function firstAnswer<T>(
  links: readonly ServerLink[],
  { timeoutMs, signal }: CallOptions,
  ask: (link: ServerLink, options: CallOptions) => Promise<T>,
): Promise<T> {
  const enough = new AbortController();
  const until = eitherSignal(signal, enough.signal);
  const end = performance.now() + (timeoutMs ?? Infinity);
  const problems: Error[] = [];
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<T>((resolve, reject) => {
      let asked = 0;
      const askNext = (): void => {
        clearTimeout(timer);
        const link = links[asked];
        if (!link) return;
        asked++;
        timer = setTimeout(askNext, waitLimitMs);
        const rest = Math.max(1, end - performance.now());
        ask(link, { timeoutMs: rest, signal: until }).then(resolve, (problem: Error) => {
          problems.push(problem);
          if (problems.length === links.length) reject(whatWentWrong(problems));
          else askNext();
        });
      };
      askNext();
    });
  } finally {
    clearTimeout(timer);
    enough.abort();
  }
}

/** Servers of another kind refuse what they do not serve: they say nothing of those that are away. */
function whatWentWrong(problems: readonly Error[]): Error {
  const mayPass = problems.findLast((problem) => isPassing(problem) || hasCode(problem, 'deadline'));
  const last = problems.at(-1)!;
  if (!mayPass || hasCode(last, 'cancelled')) return last;
  return new SynodError('unavailable', `no server answers: ${mayPass.message}`, { cause: mayPass });
}

function hasCode(problem: Error, code: SynodError['code']): boolean {
  return problem instanceof SynodError && problem.code === code;
}

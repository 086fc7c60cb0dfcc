import { SynodError } from '@synod/kernel';
import { withFields } from '@synod/kernel/internal/error-fields';
import type { CallOptions } from '@synod/transport/client';
import { abortWith } from '../calls/arguments.js';
import { isPassing } from '../calls/retry.js';
import type { ServerLink } from './server-link.js';

/** If a server has not answered after this time, the next one is asked too. The first may still answer. */
const waitLimitMs = 250;
/** A server that was overtaken is tried again in the background at most this often. */
const probeMs = 1_000;

/**
 * The servers that a later one has overtaken, for example because they are frozen, each with the time of its next
 * probe. They are asked last until they answer again, so that they do not delay every call.
 */
const overtaken = new WeakMap<ServerLink, number>();

const answeredElsewhere = withFields(new SynodError('cancelled', 'another server has answered'), {
  isAnsweredElsewhere: true,
});

type Ask<T> = (link: ServerLink, options: CallOptions) => Promise<T>;

/**
 * Asks one server after the other, and moves on to the next as soon as one fails or is slow. It returns the first
 * answer, and cancels the other requests. Rejects with `unavailable` if no server answers, but one of them might later.
 */
export async function firstAnswer<T>(
  preferred: readonly ServerLink[],
  { timeoutMs, signal }: CallOptions,
  ask: Ask<T>,
): Promise<T> {
  const enough = new AbortController();
  const undo = abortWith(enough, signal);
  const late = preferred.filter((link) => overtaken.has(link));
  const links = [...preferred.filter((link) => !overtaken.has(link)), ...late];
  /** The servers that were asked and have not answered, in that order. */
  const awaited = new Set<ServerLink>();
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
        const answered = (answer: T): void => {
          if (!enough.signal.aborted) noteWinner(link, awaited);
          resolve(answer);
        };
        awaited.add(link);
        ask(link, { timeoutMs: rest, signal: enough.signal }).then(answered, (problem: Error) => {
          awaited.delete(link);
          problems.push(problem);
          if (problems.length === links.length) reject(whatWentWrong(problems));
          else askNext();
        });
      };
      askNext();
    });
  } finally {
    clearTimeout(timer);
    undo();
    enough.abort(answeredElsewhere);
    for (const link of late) probeIfDue(link, ask);
  }
}

function noteWinner(winner: ServerLink, awaited: ReadonlySet<ServerLink>): void {
  overtaken.delete(winner);
  for (const link of awaited) {
    if (link === winner) return;
    overtaken.set(link, performance.now() + probeMs);
  }
}

/** Repeats the question at an overtaken server, which gets its place back if it answers in time. */
function probeIfDue<T>(link: ServerLink, ask: Ask<T>): void {
  const now = performance.now();
  if (now < (overtaken.get(link) ?? Infinity)) return;
  overtaken.set(link, now + probeMs);
  ask(link, { timeoutMs: waitLimitMs }).then(
    () => overtaken.delete(link),
    () => {}, // it stays last
  );
}

/**
 * Chooses the error to report when all servers have failed. A temporary failure takes precedence: a server of another
 * kind refuses a service that it lacks, which says nothing about the servers that are down. Of the temporary
 * failures, a timeout says least.
 */
function whatWentWrong(problems: readonly Error[]): Error {
  const mayPass = problems.findLast(isPassing) ?? problems.findLast((problem) => hasCode(problem, 'deadline'));
  const last = problems.at(-1)!;
  if (!mayPass || hasCode(last, 'cancelled')) return last;
  return new SynodError('unavailable', `no server answers: ${mayPass.message}`, { cause: mayPass });
}

function hasCode(problem: Error, code: SynodError['code']): boolean {
  return problem instanceof SynodError && problem.code === code;
}

import { InvariantError } from './invariant.js';

/**
 * Asserts that a table of transitions lets one state follow another.
 *
 * @param subject - What has these states, such as `a replica`.
 */
export function checkTransition<State extends string>(
  subject: string,
  successors: Readonly<Record<State, readonly State[]>>,
  from: State,
  to: State,
): void {
  if (successors[from].includes(to)) return;
  throw new InvariantError(`invariant broken: illegal transition of ${subject} from '${from}' to '${to}'`);
}

import { isVoter, type Member } from '../model.js';
import { mostVotersKey, type MultiRecord } from '../records.js';
import type { Step } from '../step.js';

/**
 * The most voters that a cluster of instances (servers with the option `instance`) has had at once. `mayShrink` in
 * `roles.ts` uses it to decide whether two voters may shrink to one. The log forgets old memberships, so each instance
 * stores the number, and learns it from the members that it discovers.
 */
export class MostVoters {
  readonly #context: Step;
  /** The highest number of voters seen. Undefined until this disk, running as an instance, has seen a membership. */
  #count: number | undefined;

  constructor(context: Step) {
    const stored = context.options.instance && (context.reader.get(mostVotersKey) as MultiRecord<'note'>);
    this.#context = context;
    this.#count = stored && Number(stored.text);
  }

  get count(): number {
    return this.#count ?? 0;
  }

  /** Called at each start, with the stored members. */
  begin(members: readonly Member[]): void {
    const { instance } = this.#context.options;
    // A disk from an earlier release or a fixed configuration has no stored count. If its cluster has several voters,
    // it may once have had more, so assume the full configured number.
    const mayHaveShrunk = this.#count === undefined && members.filter(isVoter).length > 1;
    if (instance && mayHaveShrunk) this.raiseTo(instance.voters);
    this.see(members);
  }

  see(members: readonly Member[]): void {
    this.raiseTo(members.filter(isVoter).length);
  }

  raiseTo(count: number): void {
    const { options, effects } = this.#context;
    if (!options.instance || count <= this.count) return;
    this.#count = count;
    effects.put(mostVotersKey, { type: 'note', text: String(count) });
  }
}

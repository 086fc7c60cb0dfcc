import { SynodError } from '@synod/kernel';
import { encodeCommand, type Encoded } from '../encoding/commands.js';
import { tagOf, type VersionTag } from '../encoding/version-tag.js';
import type { Codec } from '../options.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { Versions } from '../versions/versions.js';
import type { Call, Calls } from './calls.js';
import type { Submissions } from './submissions.js';

/** Holds the commands of a new `version` back until that is in force, unless an older version is sufficient for them. */
export class HeldCommands<Command> {
  readonly #machine: StateMachine<Command>;
  readonly #versions: Versions;
  readonly #calls: Calls;
  readonly #submissions: Submissions;
  /** Oldest first. */
  readonly #held = new Set<Call>();

  constructor(machine: StateMachine<Command>, versions: Versions, calls: Calls, submissions: Submissions) {
    this.#machine = machine;
    this.#versions = versions;
    this.#calls = calls;
    this.#submissions = submissions;
  }

  has(call: Call): boolean {
    return this.#held.has(call);
  }

  /** Passes any call on, or holds it. */
  add(call: Call): void {
    if (this.#pass(call)) return;
    this.#held.add(call);
    call.onGiveUp = () => this.#held.delete(call);
  }

  /** The version in force has changed, or has become known. */
  release(): void {
    for (const call of this.#held) {
      if (this.#pass(call)) this.#held.delete(call);
    }
  }

  /** Returns false if the call must wait. */
  #pass(call: Call): boolean {
    const { request } = call;
    if (request.type !== 'submit' || !this.#versions.isWaiting) {
      this.#submissions.add(call);
      return true;
    }
    const { data, id, sufficientVersion } = request;
    const version = sufficientVersion === undefined ? undefined : this.#versions.satisfying(sufficientVersion);
    if (version === undefined) return false;
    try {
      this.#submissions.submit({ data: this.#encodeFor(version, data), id, version, call });
    } catch (error) {
      const isRefusal = error instanceof SynodError;
      const value = isRefusal ? error : new SynodError('invalid_argument', 'the codec cannot decode the command');
      this.#calls.settle(call, { threw: true, value });
    }
    return true;
  }

  /** The servers of an earlier version read a command with that version's codec. */
  #encodeFor(version: VersionTag, data: Encoded['data']): Encoded['data'] {
    const { codec: own, earlierVersions } = this.#machine;
    const { codec = own } = earlierVersions!.find((earlier) => tagOf(earlier.version) === version)!;
    if (codec === own) return data;
    return encodeCommand(decode(data, own), codec);
  }
}

function decode<Command>(data: Encoded['data'], codec: Codec<Command> | undefined): Command {
  return typeof data === 'string' ? (JSON.parse(data) as Command) : codec!.decode(data);
}

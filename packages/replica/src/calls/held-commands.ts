import { Alarm, SynodError, type Time } from '@synod/kernel';
import { encodeCommand, type Encoded } from '../encoding/commands.js';
import { tagOf, type VersionTag } from '../encoding/version-tag.js';
import type { Codec } from '../options.js';
import type { Ports } from '../ports/ports.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { Versions } from '../versions/versions.js';
import type { Call, Calls } from './calls.js';
import type { Submissions } from './submissions.js';

/**
 * Commands normally wait a moment for their version during a rolling deploy. A warning is logged if the wait lasts for
 * `afterMs`, and is repeated every `againMs` while commands wait.
 */
const warning = { afterMs: 5_000, againMs: 60_000 };

/** Holds the commands of a new `version` back until that is active, unless an older version is sufficient for them. */
export class HeldCommands<Command> {
  readonly #ports: Ports;
  readonly #machine: StateMachine<Command>;
  readonly #versions: Versions;
  readonly #calls: Calls;
  readonly #submissions: Submissions;
  /** The calls that wait for this server's version to become active, oldest first. */
  readonly #held = new Set<Call>();
  readonly #warningAlarm: Alarm;
  #warnedAt: Time = -Infinity;

  constructor(
    ports: Ports,
    machine: StateMachine<Command>,
    versions: Versions,
    calls: Calls,
    submissions: Submissions,
  ) {
    this.#ports = ports;
    this.#machine = machine;
    this.#versions = versions;
    this.#calls = calls;
    this.#submissions = submissions;
    this.#warningAlarm = new Alarm(ports.clock, () => this.#warn());
  }

  has(call: Call): boolean {
    return this.#held.has(call);
  }

  /** Passes a call on to `Submissions`, unless it is a command that must wait for its version. */
  add(call: Call): void {
    if (this.#pass(call)) return;
    this.#held.add(call);
    call.onGiveUp = () => this.#held.delete(call);
    this.#warnLater();
  }

  /** Passes on the held commands that may be sent now. Called when the active version changes or becomes known. */
  release(): void {
    for (const call of this.#held) {
      if (this.#pass(call)) this.#held.delete(call);
    }
    if (!this.#versions.isWaiting) this.end();
  }

  end(): void {
    this.#warningAlarm.set(undefined);
  }

  /**
   * Schedules the warning. It is logged even if all held commands time out first, since the version is still inactive.
   */
  #warnLater(): void {
    if (this.#warningAlarm.isSet) return;
    const now = this.#ports.clock.now();
    this.#warningAlarm.set(Math.max(now + warning.afterMs, this.#warnedAt + warning.againMs));
  }

  #warn(): void {
    // Until a server has caught up, it does not know the active version, and other events say why its calls wait.
    const wait = this.#versions.overview?.wait;
    if (wait !== undefined) {
      const advice = 'Its commands wait or fail until then. Upgrade each member that lacks it, or stop or remove that';
      this.#warnedAt = this.#ports.clock.now();
      this.#ports.report('warn', 'commands-await-version', `${wait}. ${advice}`);
    }
    if (this.#held.size > 0) this.#warnLater();
  }

  /**
   * Hands a call to `Submissions`, or fails it if it cannot be encoded. Returns false if it must wait for its version.
   */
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

  /** Encodes a command again with the codec of an earlier version, because that version will decode it. */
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

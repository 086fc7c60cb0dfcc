import { SynodError, type Effects, type NodeId, type OperationId, type Time } from '@synod/kernel';
import { validateReplacement } from '../checks.js';
import { nodesIn } from '../layout/layout.js';
import type { Configuration, Replacement } from './configuration.js';
import type { Incarnation } from './incarnation.js';
import type { RegisterOptions, Timing } from '../options.js';
import type { RegisterProtocol, ReplaceCommand } from '../protocol.js';
import { registerKeys } from '../replica/records.js';
import type { AdmissionState } from './admission-state.js';

interface ReplacementsOptions extends Pick<RegisterOptions, 'self' | 'onReplacements' | 'layouts'> {
  readonly standing: Pick<AdmissionState, 'others' | 'isInGroup'>;
  readonly timing: Timing;
  readonly configuration: Configuration;
}

/** A caller that waits for a replacement to complete. */
interface Waiting {
  readonly id: OperationId;
  readonly replacement: Replacement;
  readonly arrived: Time;
}

/**
 * Stores the known disk replacements and sends them to peers. Also creates them, for the operator's command or for a
 * *claim*, by which a `lost` disk asks to succeed its node's former disk (see `membership.ts`).
 */
export class Replacements {
  readonly #self: NodeId;
  readonly #standing: ReplacementsOptions['standing'];
  readonly #timing: Timing;
  readonly #configuration: Configuration;
  readonly #onReplacements: RegisterOptions['onReplacements'];
  readonly #layouts: RegisterOptions['layouts'];
  #waiting: readonly Waiting[] = [];
  /** The last claim that this process has sent. */
  #claim: Replacement | undefined;
  #askedAt: Time = Number.NEGATIVE_INFINITY;

  constructor({ self, standing, timing, configuration, onReplacements, layouts }: ReplacementsOptions) {
    this.#self = self;
    this.#standing = standing;
    this.#timing = timing;
    this.#configuration = configuration;
    this.#onReplacements = onReplacements;
    this.#layouts = layouts;
  }

  /** Loads a stored replacement at startup. */
  recover(replacement: Replacement): void {
    this.#configuration.merge([replacement]);
  }

  /** Passes the operator's replacements to `onReplacements`. */
  announce(): void {
    const { moves } = this.#configuration;
    if (moves.length > 0) this.#onReplacements?.(moves);
  }

  get isIdle(): boolean {
    return (
      this.#waiting.length === 0 &&
      this.#configuration.replacements.every(({ node, done }) => done || !this.#standing.isInGroup(node))
    );
  }

  /**
   * Stores and returns the replacements that are new or have changed, for example by finishing. If there are any, sends
   * the configuration to all peers.
   */
  take(replacements: readonly Replacement[], effects: Effects<RegisterProtocol>): readonly Replacement[] {
    const changed = this.#configuration.merge(replacements.map((each) => this.#recogniseClaim(each)));
    if (changed.length === 0) return changed;
    for (const { node, ...replacement } of changed) {
      effects.put(registerKeys.replacement(node), { kind: 'replacement', ...replacement });
    }
    effects.toAll(this.#standing.others, this.#configuration.message);
    this.#answerDone(effects);
    this.announce();
    return changed;
  }

  sendTo(peer: NodeId, effects: Effects<RegisterProtocol>): void {
    effects.to(peer, this.#configuration.message);
  }

  /** The replacement by which a disk claims the place of its node. */
  claimOf(node: NodeId, disk: Incarnation): Replacement {
    const { layout = this.#layouts?.first } = this.#configuration;
    const version = (this.#configuration.of(node)?.version ?? 0) + 1;
    // Without layouts the machine knows no addresses, but a replacement needs one, so the node's id stands in.
    const address = nodesIn(layout, layout?.previous).find(({ id }) => id === node)?.address ?? node;
    return { node, version, disk, address, done: false, isClaim: true };
  }

  /**
   * Sends all peers the replacement by which this disk claims its node's place. This node does not store the claim
   * until a peer sends it back. A claim that no peer has received thus ends with the process, and cannot supersede
   * another disk at some later start.
   */
  claim(disk: Incarnation, effects: Effects<RegisterProtocol>): void {
    const { message } = this.#configuration;
    const others = message.replacements.filter(({ node }) => node !== this.#self);
    this.#claim = this.claimOf(this.#self, disk);
    effects.toAll(this.#standing.others, { ...message, replacements: [...others, this.#claim] });
  }

  /**
   * Validates a `replace` command, and returns the replacement to store. The command is answered when the new disk has
   * finished copying, or fails if `replaceMs` passes or another disk takes the place first. An invalid command is
   * answered with an error at once, and the result is undefined.
   */
  begin(
    id: OperationId,
    command: ReplaceCommand,
    diskOf: (node: NodeId) => Incarnation | undefined,
    effects: Effects<RegisterProtocol>,
    now: Time,
  ): Replacement | undefined {
    const { node, disk, address } = command;
    const known = this.#configuration.of(node);
    const isKnown = known?.disk === disk && known.address === address && !known.isClaim;
    const rejection = isKnown
      ? undefined
      : validateReplacement(this.#self, this.#standing, command, this.#configuration, diskOf);
    if (rejection) {
      effects.answer(id, { type: 'error', error: rejection });
      return undefined;
    }
    const replacement = isKnown ? known : { node, version: (known?.version ?? 0) + 1, disk, address, done: false };
    if (replacement.done) effects.answer(id, { type: 'replaced', replacement });
    else this.#waiting = [...this.#waiting, { id, replacement, arrived: now }];
    return replacement;
  }

  /**
   * Resends the configuration to each linked node whose replacement is unfinished, so that it answers if it has
   * finished. Fails the `replace` commands that have waited for `replaceMs`.
   */
  tick(linked: ReadonlySet<NodeId>, effects: Effects<RegisterProtocol>, now: Time): void {
    if (now - this.#askedAt >= this.#timing.resendMs) {
      this.#askedAt = now;
      for (const { node, done } of this.#configuration.replacements)
        if (!done && linked.has(node)) this.sendTo(node, effects);
    }
    this.#waiting = this.#waiting.filter(({ id, replacement, arrived }) => {
      if (now - arrived < this.#timing.replaceMs) return true;
      const { node, address } = replacement;
      const message = `${node} at ${address} has not finished copying its registers; copying continues, and the other nodes serve without it`;
      effects.answer(id, { type: 'error', error: new SynodError('deadline', message, { definite: false }) });
      return false;
    });
  }

  /**
   * Restores `isClaim` on this disk's own claim. A peer of a release up to 0.4.0 drops that flag when it sends the
   * claim back.
   */
  #recogniseClaim(replacement: Replacement): Replacement {
    const isOwnClaim = replacement.disk === this.#claim?.disk && replacement.version === this.#claim.version;
    return isOwnClaim ? { ...replacement, isClaim: true } : replacement;
  }

  #answerDone(effects: Effects<RegisterProtocol>): void {
    this.#waiting = this.#waiting.filter(({ id, replacement: { node, disk } }) => {
      const latest = this.#configuration.of(node)!;
      if (latest.disk === disk && !latest.done) return true;
      if (latest.disk === disk) effects.answer(id, { type: 'replaced', replacement: latest });
      else {
        const message = `${node} was replaced by disk ${latest.disk} at ${latest.address} in the meantime`;
        effects.answer(id, { type: 'error', error: new SynodError('refused', message) });
      }
      return false;
    });
  }
}

import type { Input, Observer, Output } from '@synod/kernel';
import type { RegisterProtocol } from '@synod/register';
import type { CellSizes } from '@synod/transport/server/registers';
import type { RegisterHandler } from '../register-handler.js';
import type { Adoptions } from './adoptions.js';
import type { MembershipEvents } from './membership-events.js';

/** Derives log events and report changes from the machine's outputs, because the machine itself does not log. */
export class RegisterObserver implements Pick<Observer<RegisterProtocol>, 'released'> {
  readonly #gate: Pick<RegisterHandler, 'changes'>;
  readonly #adoptions: Adoptions;
  readonly #sizes: CellSizes;
  readonly #membership: MembershipEvents;

  constructor(
    gate: Pick<RegisterHandler, 'changes'>,
    { adoptions, sizes }: { readonly adoptions: Adoptions; readonly sizes: CellSizes },
    membership: MembershipEvents,
  ) {
    this.#gate = gate;
    this.#adoptions = adoptions;
    this.#sizes = sizes;
    this.#membership = membership;
  }

  released(output: Output<RegisterProtocol>, input: Input<RegisterProtocol>): void {
    this.#adoptions.released(output);
    this.#sizes.released(output);
    const stands = this.#membership.released(output);
    // Changes of links and disks are reported at once. Rates and counts are refreshed periodically.
    if (stands || input.kind === 'link') this.#gate.changes.notify('state');
  }
}

import type { Output } from '@synod/kernel';
import type { MemberState, RegisterProtocol } from '@synod/register';
import type { EventLog } from '@synod/server';

export const waitsForLayout = 'waits for a layout that lists it: run `synod cluster apply` with its file';

/** Logs this node's readiness and the recovery of a lost disk, from what the machine persists about itself. */
export class MembershipEvents {
  readonly #events: EventLog;
  readonly #askReady: () => Promise<boolean>;
  readonly #isMoved: () => boolean;
  readonly #isNewNode: () => boolean;
  #standing: MemberState = 'member';
  #ready = false;

  /**
   * @param askReady - Returns whether the node is ready. If it rejects, nothing is logged.
   * @param isMoved - Whether the operator has given the node this disk. Otherwise a disk that copies has claimed its place.
   * @param isNewNode - Whether a disk that waits is known to wait for a layout, and not to be a replacement.
   */
  constructor(
    events: EventLog,
    askReady: () => Promise<boolean>,
    isMoved: () => boolean,
    isNewNode = (): boolean => false,
  ) {
    this.#isNewNode = isNewNode;
    this.#isMoved = isMoved;
    this.#events = events;
    this.#askReady = askReady;
  }

  /** Returns whether the output persists this node's standing, a peer's acknowledgement of it, or a replacement. */
  released({ persist }: Output<RegisterProtocol>): boolean {
    let noted = false;
    for (const { value } of persist) {
      if (value?.kind !== 'node' && value?.kind !== 'known' && value?.kind !== 'replacement') continue;
      noted = true;
      if (value.kind === 'node') this.#noted(value.standing);
    }
    if (noted) this.checkReady();
    return noted;
  }

  #noted(standing: MemberState): void {
    const former = this.#standing;
    if (standing === former) return;
    this.#standing = standing;
    const events = this.#events;
    switch (standing) {
      case 'lost':
        return this.#logRecovery();
      case 'waiting':
        if (this.#isNewNode()) return events.add('info', 'layout-waiting', `this is a new node: it ${waitsForLayout}`);
        return events.add(
          'info',
          'replacement-waiting',
          'waiting for the operator to accept this disk as a replacement, or for a layout that lists it as a new node',
        );
      case 'copying':
        if (this.#isMoved())
          return events.add('info', 'replacement-started', 'accepted as a replacement: copying registers');
        // It was logged already, unless the server has restarted since its claim.
        if (former !== 'lost') this.#logRecovery();
        return;
      case 'member':
        if (former === 'waiting' && !this.#isMoved())
          return events.add('info', 'layout-joined', 'a layout has made this node a member');
        if (!this.#isMoved())
          return events.add('info', 'recovery-finished', 'finished copying the registers of the lost disk');
        return events.add('info', 'replacement-finished', 'finished copying registers to this disk');
    }
  }

  #logRecovery(): void {
    const what = 'this disk is new to the cluster: copying registers once all peers run, not serving requests yet';
    this.#events.add('warn', 'recovery-started', what);
  }

  /**
   * Logs that the node is ready, if that is news. Call it once the server has started: until then the machine may
   * persist already, but answers no question.
   */
  checkReady(): void {
    this.#askReady().then(
      (ready) => {
        if (ready && !this.#ready) this.#events.add('info', 'server-ready', 'registered with all peers: ready');
        this.#ready = ready;
      },
      () => {}, // the server is starting or stopping
    );
  }
}

import { SynodError } from '@synod/kernel';
import type { Backlog, Waiting } from './backlog.js';
import type { OpenCall } from './open-call.js';

export interface LaterOperation {
  /** Bytes that it holds while it is in flight. */
  readonly weight: number;
  /** Bytes that it holds while it waits to start. */
  readonly asked: number;
  /** Cancelling this call abandons the operation. */
  readonly call: OpenCall;
}

/**
 * Waits until the backlog has room for an operation, and reserves it. Resolves with a `SynodError` if the operation
 * cannot start: `resource_exhausted` if unread answers fill the backlog, or if there is no room even to wait.
 */
export function beginLater(backlog: Backlog, { weight, asked, call }: LaterOperation): Promise<SynodError | undefined> {
  return new Promise((resolve) => {
    if (backlog.isUnread || !backlog.hasRoomFor(asked)) return resolve(backlog.refusal());
    const leave = (): void => {
      backlog.leave(waiting);
      backlog.defer(-asked);
      call.off('cancelled', giveUp);
    };
    const giveUp = (): void => {
      leave();
      resolve(new SynodError('cancelled', 'the caller disconnected; nothing was done'));
    };
    const waiting: Waiting = {
      proceed: () => {
        const admits = backlog.admits(weight);
        if (!admits && !backlog.isUnread) return backlog.wait(waiting);
        leave();
        if (!admits) return resolve(backlog.refusal());
        backlog.begin(weight);
        resolve(undefined);
      },
    };
    backlog.defer(asked);
    backlog.wait(waiting);
    call.once('cancelled', giveUp);
  });
}

import type { MultiProtocol } from '@synod/paxos/multi';
import { RequestGate, type Instruments } from '@synod/server/embed';
import type { ReplicaDriver } from '../node/driver.js';

type Driver = Pick<ReplicaDriver<never, never>, 'beginStop' | 'finishWork' | 'loopEnded'>;

/**
 * Tells the driver when the server begins to stop, drains its requests or fails. The base class alone could not end a
 * replica's calls, because they wait in `Calls`, outside the protocol's loop.
 */
export class ReplicaGate extends RequestGate<MultiProtocol> {
  readonly #driver: Driver;
  #isOpen = false;

  constructor(instruments: Instruments, driver: Driver) {
    super(instruments);
    this.#driver = driver;
  }

  /** Passes a command of the replica to the loop. This works during a stop too, so that open calls can finish. */
  pass(command: MultiProtocol['command'], done: (result: MultiProtocol['result']) => void): void {
    if (this.#isOpen) this.invokeWithin(command, done);
  }

  override open(loop: Parameters<RequestGate<MultiProtocol>['open']>[0]): void {
    super.open(loop);
    this.#isOpen = true;
  }

  override close(cause?: Error): void {
    super.close(cause);
    if (cause) this.#driver.loopEnded(cause);
    else this.#driver.beginStop();
  }

  override drained(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => this.#driver.finishWork(timeoutMs, resolve));
  }

  override abandon(cause?: Error): void {
    this.#driver.loopEnded(cause);
    super.abandon(cause);
  }
}

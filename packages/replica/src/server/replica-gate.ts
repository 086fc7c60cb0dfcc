import type { MultiProtocol } from '@synod/paxos/multi';
import { RequestGate, type Instruments } from '@synod/server/embed';
import type { ReplicaDriver } from '../node/driver.js';

type Driver = Pick<ReplicaDriver<never, never>, 'beginStop' | 'finishWork' | 'loopEnded'>;

/** Passes the steps of a server's stop or failure on to the driver, because a replica's calls wait outside the loop. */
export class ReplicaGate extends RequestGate<MultiProtocol> {
  readonly #driver: Driver;
  #isOpen = false;

  constructor(instruments: Instruments, driver: Driver) {
    super(instruments);
    this.#driver = driver;
  }

  /** The replica's own commands pass while the server stops, too. */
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

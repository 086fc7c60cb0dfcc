import { SynodError } from '@synod/kernel';
import { QuorumReadVotes, tagOf } from '@synod/register/vocabulary';
import type { ReplicaReply } from '@synod/register';
import type { KeyOperation, OperationOutcome } from '@synod/transport/client';
import type { Asked, QuorumReader, QuorumReadBatch } from './quorum-read-batch.js';
import { Operation } from '../calls/operation.js';
import { tooLate } from '../calls/too-late.js';
import type { OperationContext } from '../calls/traffic.js';

/**
 * A read that queries a majority of the replicas directly, which takes half as long as going through a server. On any
 * problem, above all replies that differ, it falls back to an ordinary read through one replica.
 */
export class QuorumRead implements QuorumReader {
  readonly #call: OperationContext<KeyOperation, OperationOutcome>;
  readonly #command: KeyOperation;
  readonly #number: number;
  readonly #votes = new QuorumReadVotes();
  #batch: QuorumReadBatch | undefined;
  /** The reply of the replica that was asked for the value. */
  #first: ReplicaReply | undefined;
  #byReplica: Operation<KeyOperation, OperationOutcome> | undefined;
  /** The read has left its batch, so further replies are ignored. */
  #over = false;

  /** `number` is the read's index within its call. */
  constructor(call: OperationContext<KeyOperation, OperationOutcome>, command: KeyOperation, number: number) {
    this.#call = call;
    this.#command = command;
    this.#number = number;
  }

  get key(): string {
    return this.#command.key;
  }

  get end(): number {
    return this.#call.deadline.end;
  }

  get waits(): boolean {
    return !this.#over;
  }

  start(now: number): void {
    const { core, traffic } = this.#call;
    const { routes } = core.layout;
    // An invalid key stays out of the batch, because it would end the session for all the other reads.
    const nodes = traffic.rejection(this.#command)
      ? undefined
      : routes && traffic.access(routes, this.#command)?.readers;
    this.#batch = nodes && core.batches.add(this, nodes, core.placeIn(nodes), now);
    if (!this.#batch) this.#leaveToReplica(now);
  }

  /** Ends the read with `cancelled`. */
  giveUp(why: string): void {
    if (this.#byReplica) this.#byReplica.giveUp(why);
    else if (!this.#over) this.#settle(new SynodError('cancelled', why));
  }

  received({ node, timestampOnly }: Asked, reply: ReplicaReply | undefined, now: number): void {
    if (!reply) return this.#leaveToReplica(now);
    if (!timestampOnly) this.#first = reply;
    this.#votes.add(node, reply);
    if (this.#votes.agrees && this.#first) this.#settle(valueIn(this.#first));
    else if (this.#votes.differs || this.#batch?.isComplete) this.#leaveToReplica(now);
  }

  late(now: number): void {
    const { traffic, deadline } = this.#call;
    if (now < deadline.end) return this.#leaveToReplica(now);
    const { timeoutMs } = deadline;
    const what = traffic.describe(this.#command);
    this.#settle(tooLate({ what, timeoutMs, sent: true, isDefinite: true, problem: undefined }));
  }

  #leaveToReplica(now: number): void {
    this.#leave();
    this.#byReplica = new Operation(this.#call, this.#command, this.#number);
    this.#byReplica.start(now);
  }

  #settle(result: OperationOutcome | SynodError): void {
    this.#leave();
    this.#call.settled(this.#number, result);
  }

  #leave(): void {
    this.#over = true;
    this.#batch?.leave();
  }
}

function valueIn({ value, timestamp }: ReplicaReply): OperationOutcome {
  return { type: 'value', value, tag: timestamp && tagOf(timestamp) };
}

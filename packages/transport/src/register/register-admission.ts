import { invariant, SynodError } from '@synod/kernel';
import { defaultLimits, type ConsultCommand, type RegisterResult } from '@synod/register';
import type { Rights } from '@synod/rpc/internal/access/rights';
import { AdmissionController, type AdmissionOptions } from '@synod/rpc/internal/session/admission-controller';
import type { Topic } from '@synod/rpc/internal/silence/topic';
import { demandKey } from './key-rights.js';
import type { OperationAnswer, OperationOutcome, RegisterOperation } from './operation.js';
import type { RegisterBackend } from './register-backend.js';
import { checkOperation } from './register-checks.js';

/** The approximate memory of an operation in flight, in addition to its payload. */
const operationBytes = 512;
/** The approximate memory of each key of a `consult`, and of the reply for that key. */
const keyBytes = 128;
/** The most bytes of values in one answer: a full page, and one more value. */
const mostReplied = defaultLimits.pageBytes + defaultLimits.valueBytes;

/** Admits every register operation that a client sends, whether alone or on a session. */
export class RegisterAdmission extends AdmissionController<RegisterOperation, OperationOutcome, OperationAnswer> {
  /** The field that the error names, both for an item without a request and for a request without an operation. */
  protected override readonly asked = 'operation';
  readonly #backend: RegisterBackend;

  constructor(backend: RegisterBackend, options: AdmissionOptions) {
    super(options);
    this.#backend = backend;
  }

  sizeOf(answer: OperationAnswer): number {
    if (answer instanceof SynodError) return 48 + answer.message.length;
    if (answer.type === 'consulted') return answer.replies.reduce((sum, reply) => sum + 64 + valueBytes(reply), 48);
    return 48 + (answer.type === 'value' ? valueBytes(answer) : 0);
  }

  askedBytes(operation: RegisterOperation | undefined): number {
    if (operation?.type === 'consult') return keyBytes * operation.keys.length;
    return operation?.type === 'write' ? operation.value.length : 0;
  }

  /** A read's answer is estimated from the value that this node holds. */
  override weigh(operation: RegisterOperation | undefined): number {
    if (operation?.type === 'read') return operationBytes + this.#backend.sizeOf(operation.key);
    if (operation?.type === 'consult') return operationBytes + this.#weighReplies(operation);
    return operationBytes + this.askedBytes(operation);
  }

  protected authorise(operation: RegisterOperation, rights: Rights): void {
    if (operation.type === 'consult') for (const key of operation.keys) demandKey(rights, 'read', key);
    else demandKey(rights, operation.type === 'read' ? 'read' : 'write', operation.key);
  }

  protected begin(operation: RegisterOperation, done: (answer: OperationAnswer) => void): undefined {
    this.#backend.invoke(checkOperation(operation), (result) => done(outcomeOf(result)));
  }

  protected write(answer: OperationAnswer): OperationAnswer {
    return answer;
  }

  protected topicOf(operation: RegisterOperation): Topic {
    if (operation.type === 'consult') return { keys: operation.keys, phase: 'read' };
    return { keys: [operation.key], phase: operation.type === 'read' ? 'read' : 'write' };
  }

  #weighReplies({ keys, timestampOnly }: ConsultCommand): number {
    let bytes = 0;
    if (!timestampOnly) for (const key of keys) bytes += this.#backend.sizeOf(key);
    return keyBytes * keys.length + Math.min(bytes, mostReplied);
  }
}

function outcomeOf(result: RegisterResult): OperationOutcome | SynodError {
  const { type } = result;
  if (type === 'error') return result.error;
  invariant(type === 'written' || type === 'value' || type === 'consulted', `no operation is answered with '${type}'`);
  return result;
}

function valueBytes(holder: { readonly value: Uint8Array | undefined } | undefined): number {
  return holder?.value?.length ?? 0;
}

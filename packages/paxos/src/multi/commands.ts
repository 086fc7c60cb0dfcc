import { SynodError, type OperationId } from '@synod/kernel';
import { readCommand } from '@synod/kernel/internal/shapes';
import { commandShape } from './command-shape.js';
import type { Context } from './context.js';
import type { Election } from './election.js';
import type { Founding } from './instances/founding.js';
import type { Presence } from './instances/presence.js';
import type { MultiProtocol } from './protocol.js';
import type { Requests } from './requests.js';
import type { Draft } from './snapshots.js';

type Command<Type> = Extract<MultiProtocol['command'], { type: Type }>;

interface Parts {
  readonly election: Election;
  readonly requests: Requests;
  readonly founding: Founding;
  readonly presence: Presence;
}

/** Carries out the commands of this server's own application. `MultiProtocol` says what each one means. */
export class Commands {
  readonly #context: Context;
  readonly #parts: Parts;
  /** The unfinished snapshot to which `store` commands add chunks. */
  #draft: Draft | undefined;
  /** The `retire` commands that wait for the end of a handover. */
  readonly #retiring: OperationId[] = [];

  constructor(context: Context, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  invoke(id: OperationId, given: MultiProtocol['command']): void {
    const command = readCommand(commandShape, given);
    if (command instanceof SynodError) return this.#context.fail(id, command);
    const { log, snapshots } = this.#context;
    const { election, requests, presence } = this.#parts;
    switch (command.type) {
      // These commands may wait for other servers, so their handlers send the result.
      case 'append':
        return requests.append(id, command);
      case 'change':
        return requests.change(id, command.ticket, command.change);
      case 'sync':
        return requests.sync(id);
      case 'resign':
        return presence.resign(id, command.isRevoked);
      case 'retire':
        return this.#retire(id);
      // The remaining commands finish within this step, and are answered after the switch.
      case 'handOver':
        election.leader?.handOver(command.to);
        break;
      case 'discovered':
        this.#discovered(command);
        break;
      case 'abandon':
        requests.abandon(command.ticket);
        break;
      case 'store':
        this.#draft ??= snapshots.begin();
        snapshots.add(this.#draft, command.data);
        break;
      case 'seal':
        this.#seal(command);
        break;
      case 'pin':
        snapshots.pin(command.snapshot);
        break;
      case 'note':
        log.setNote(command.height, command.text);
        break;
      case 'applied':
        log.setApplied(command.height);
        break;
      case 'flush':
        log.flush();
    }
    this.#context.done(id);
  }

  /** Completes the `retire` commands once a leader is known, or none is expected any more. */
  review(): void {
    if (this.#retiring.length === 0) return;
    const { election } = this.#parts;
    const isHandoverOver = election.route !== undefined || election.isProbing;
    if (!isHandoverOver) return;
    this.#context.log.flush();
    for (const id of this.#retiring.splice(0)) this.#context.done(id);
  }

  #retire(id: OperationId): void {
    const { election } = this.#parts;
    election.isRetired = true;
    election.leader?.handOver();
    this.#context.log.flush();
    const isHandingOver = election.leader?.successor !== undefined;
    if (isHandingOver) this.#retiring.push(id);
    else this.#context.done(id);
  }

  #seal(command: Command<'seal'>): void {
    const { snapshots } = this.#context;
    if (command.head) {
      // A snapshot without chunks has no draft yet.
      const draft = this.#draft ?? snapshots.begin();
      snapshots.seal(draft, command.head, command.reserved);
    } else if (this.#draft) {
      snapshots.discard(this.#draft);
    }
    this.#draft = undefined;
  }

  #discovered(findings: Command<'discovered'>): void {
    const { log, identity, roles } = this.#context;
    const { founding } = this.#parts;
    const { ids, hasMetMember, mostVoters = 0, notListening = [], whySuperseded } = findings;
    founding.discovered(ids);
    if (hasMetMember) founding.sawMember();
    log.mostVoters.raiseTo(mostVoters);
    roles.notListening = notListening;
    if (whySuperseded !== undefined) identity.endWith({ code: 'replaced', reason: whySuperseded });
  }
}

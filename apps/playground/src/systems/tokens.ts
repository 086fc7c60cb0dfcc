import { SynodError, type NodeId, type Random } from '@synod/kernel';
import { registerKeys, registerMachine, registerRecordCodec, tagOf } from '@synod/register';
import type { RegisterCommand, RegisterProtocol, RegisterResult, Tag } from '@synod/register';
import { InvariantChecker, RegisterHistory } from '@synod/register/internal/invariants';
import { RegisterNarrator } from '@synod/register/internal/narrator';
import type { Flight } from '@synod/simulator';
import { argMin, decodeToken, LoopRegisters, parseDomain, tokenKey, TokenManager } from '@synod/tokens';
import type { Hashed, SearchPool, TokenConfig } from '@synod/tokens';
import { showValue } from '@synod/tokens/internal/show-value';
import type { EndCall } from '../run/clients.js';
import type { DiskView, Item } from '../run/records.js';
import { refusal, showCount, type Request } from '../run/script.js';
import type { Host, Process, System } from '../run/system.js';

/** The writer of each token. Every server is a reader of both. */
export const writers: ReadonlyMap<string, NodeId> = new Map([
  ['101', 'S1'],
  ['102', 'S2'],
]);

/** A page searches on its only thread, and again in each replay. */
const longestRange = 1_000;

const pool: Pick<SearchPool, 'argMin' | 'checkRange'> = {
  argMin: (name, low, high) => Promise.resolve(argMin(name, low, high)),
  checkRange(low, high) {
    if (high - low > longestRange) throw refusal(`a range may have at most ${showCount(longestRange)} numbers here`);
  },
};

const checks = {
  linearizable: 'All reads and writes are linearizable',
  acknowledged: 'No server shows less than it has acknowledged',
};

/** The token manager on its registers, judged by the simulator's checks of registers. */
export class Tokens implements System<RegisterProtocol> {
  readonly #host: Host<RegisterProtocol>;
  readonly #tokens: readonly TokenConfig[];
  readonly #managers = new Map<NodeId, TokenManager>();
  readonly #history = new RegisterHistory();
  readonly #checker = new InvariantChecker();
  /** The tag of each token on each disk, and the token that has changed last there. */
  readonly #stored = new Map<NodeId, { readonly tags: readonly string[]; readonly milestone: string | undefined }>();

  constructor(host: Host<RegisterProtocol>) {
    this.#host = host;
    this.#tokens = [...writers].map(([id, writer]) => ({ id, writer, replicas: host.servers, initial: undefined }));
    host.checks.declare(Object.values(checks));
  }

  start(server: NodeId, random: Random): Process<RegisterProtocol> {
    const narrator = new RegisterNarrator(server, showValue);
    narrator.watch(true);
    const registers = new LoopRegisters((command, done) => this.#invoke(server, command, done));
    const scheme = { tokens: this.#tokens };
    this.#managers.set(server, new TokenManager({ self: server, scheme, registers, pool: pool as SearchPool }));
    const definition = registerMachine({
      self: server,
      members: this.#host.servers,
      replicaSetOf: (key) => this.#tokens.find(({ id }) => tokenKey(id) === key),
      random,
      witness: narrator,
    });
    const checker = this.#checker.observer(server, { isRefused: () => false, isSuperseded: () => false });
    const written = this.#tokens.find(({ writer }) => writer === server);
    return {
      definition,
      narrator,
      // A node has a timer only while it waits for answers.
      timerOf: ({ wakeAt }) => (wakeAt === undefined ? undefined : { purpose: 'timeout', dueAt: wakeAt }),
      observer: {
        stepped: (input, output, now) => {
          if (input.kind !== 'deliver') return;
          // A reply that shows too little is noticed by its receiver, but is the fault of its sender.
          this.#host.checks.evaluate(checks.acknowledged, input.from, () => checker.stepped!(input, output, now));
        },
        released: (output, input) => checker.released!(output, input),
      },
      role: () => (written ? `writes ${written.id}` : ''),
    };
  }

  /** Registers have no heartbeat, but their servers introduce themselves whenever a link comes up. */
  isHeartbeat({ message }: Flight<RegisterProtocol['message']>): boolean {
    return message.type === 'introduce' || message.type === 'acquainted' || message.type === 'configuration';
  }

  inspect(server: NodeId): DiskView {
    const before = this.#stored.get(server);
    const fields: Record<string, Item[]> = {};
    const copies = new Map<string, { name: string; tag: string }>();
    const tags: string[] = [];
    let milestone = before?.milestone;
    for (const [index, { id }] of this.#tokens.entries()) {
      const key = registerKeys.cell(tokenKey(id));
      const bytes = this.#host.simulation.durable(server).get(key);
      const record = bytes && registerRecordCodec.decode(key, bytes);
      const cell = record?.kind === 'cell' ? record : undefined;
      const tag = cell ? showTag(tagOf(cell)) : '';
      tags.push(tag);
      if (cell && tag !== before?.tags[index]) milestone = `${id} ${tag}`;
      fields[`Tag of ${id}`] = cell ? [{ text: tag, isEmphasised: true }] : [];
      fields[`Value of ${id}`] = [];
      if (!cell?.value) continue;
      const name = nameIn(cell.value);
      fields[`Value of ${id}`] = [{ text: showValue(tokenKey(id), cell.value), beginnerText: name }];
      copies.set(id, { name, tag });
    }
    this.#stored.set(server, { tags, milestone });
    return { fields, milestone, copies };
  }

  request(request: Request): void {
    if (request.type !== 'write' && request.type !== 'read')
      throw refusal(`The token manager cannot do that: ${request.type}.`);
    const { server, token: id } = request;
    const { faults, clients, tasks } = this.#host;
    faults.requireUp(server);
    const manager = this.#managers.get(server)!;
    if (request.type === 'read') {
      const end = clients.begin(server, `read ${id}`);
      const reading = manager.read(id).then(({ token, tag }) => {
        end(
          'done',
          JSON.stringify(token.name),
          `${JSON.stringify(token.name)}, tag ${showTag(tag)}, final ${showState(token.final)}`,
        );
      });
      return tasks.begin(reading.catch((error: unknown) => fail(end, error)));
    }
    const { name } = request;
    const domain = parseDomain(request.low.trim(), request.mid.trim(), request.high.trim());
    const end = clients.begin(server, `write ${id} ${JSON.stringify(name)}`);
    const writing = manager.write({ id, name, domain }).then(({ partial, tag }) => {
      end('done', 'written', `written, tag ${showTag(tag)}, partial ${showState(partial)}`);
    });
    tasks.begin(writing.catch((error: unknown) => fail(end, error)));
  }

  /** Passes a command of the token manager to its machine, and into the history. */
  #invoke(server: NodeId, command: RegisterCommand, done: (result: RegisterResult) => void): void {
    if (command.type !== 'read' && command.type !== 'write') throw new Error(`no token is asked to ${command.type}`);
    const { simulation, tasks } = this.#host;
    const history = this.#history;
    const { type, key } = command;
    const operation = history.begin(type, key, type === 'write' ? showValue(key, command.value) : null);
    simulation.invoke(server, command, (result) => {
      this.#host.checks.evaluate(checks.linearizable, server, () => {
        if (result.type === 'value')
          history.end(operation, result.tag, result.value ? showValue(key, result.value) : null);
        if (result.type === 'written') history.end(operation, result.tag);
        if (result.type === 'error' && result.error.definite) history.forget(operation);
        history.check();
      });
      done(result);
      tasks.wake();
    });
  }
}

function fail(end: EndCall, error: unknown): void {
  if (!(error instanceof SynodError)) throw error;
  if (error.definite) end('refused', 'refused', error.message);
  else end('unknown', 'unknown', error.message);
}

function nameIn(value: Uint8Array): string {
  const token = decodeToken(value);
  return token.kind === 'created' ? 'no name' : JSON.stringify(token.name);
}

function showTag([counter, writer]: Tag): string {
  return `(${counter}, ${writer})`;
}

function showState(state: Hashed | undefined): string {
  return state ? `x=${state.x} (hash ${state.hash})` : 'none';
}

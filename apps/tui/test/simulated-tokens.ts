// The real token servers in the simulator, with the commands of the menu and the model that the screen would have.
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Tag } from '@synod/client';
import { SynodError, type NodeId } from '@synod/kernel';
import { registerKeys, registerMachine, registerRecordCodec, type RegisterProtocol } from '@synod/register';
import { Simulation, type Flight } from '@synod/simulator';
import { argMin, LoopRegisters, tokenKey, TokenManager, type SearchPool, type TokenConfig } from '@synod/tokens';
import { nodeCellOf } from '../src/feed/node-cell-of.js';
import type { News } from '../src/model/input.js';
import { emptyModel, type Model } from '../src/model/model.js';
import type { NodeCell } from '../src/model/node-cell.js';
import { after, cluster } from './bank.js';
import { nodeReport } from './tokens.js';

type Outcome = Pick<Extract<News, { type: 'command-ended' }>, 'lines' | 'read'> & { readonly tag?: Tag };

const kinds = { ReadToken: 'read', WriteToken: 'write', CreateToken: 'create', DropToken: 'drop' } as const;

const pool: Pick<SearchPool, 'argMin' | 'checkRange'> = {
  argMin: (name, low, high) => Promise.resolve(argMin(name, low, high)),
  checkRange() {},
};
const domain = { low: 0n, mid: 1n, high: 2n };

export class SimulatedTokens {
  model: Model;
  readonly servers: readonly NodeId[];
  readonly disconnected = new Set<NodeId>();
  /** The key about which each silent server sends nothing, or `all`. */
  readonly silences = new Map<NodeId, string>();
  readonly #tokens: readonly TokenConfig[];
  readonly #simulation: Simulation<RegisterProtocol>;
  readonly #managers = new Map<NodeId, TokenManager>();
  #unanswered = 0;

  /** The first server writes token 101, and the second 102. All servers hold both. */
  constructor(servers: readonly NodeId[], seed: number) {
    this.servers = servers;
    const tokens = ['101', '102'].map((id, i) => ({ id, writer: servers[i]!, replicas: servers, initial: undefined }));
    this.#tokens = tokens;
    this.#simulation = new Simulation<RegisterProtocol>({
      seed,
      nodes: servers,
      wiretap: { sent: (flight) => this.#silence(flight), arrived() {}, delivered() {}, lost() {} },
      definition: (self, random) => {
        this.#managers.set(self, this.#newManager(self));
        const replicaSetOf = (key: string) => tokens.find(({ id }) => tokenKey(id) === key);
        return registerMachine({ self, members: servers, replicaSetOf, random });
      },
    });
    this.#simulation.start();
    const layout = { nodes: servers.map((id) => ({ id, address: id })), registers: [], tokens };
    this.model = after(emptyModel, cluster(servers), { type: 'layout', layout });
    this.#refresh();
  }

  /** Runs a command line to its end, and returns whether it has succeeded. */
  async type(line: string): Promise<boolean> {
    const number = (this.model.runs.at(-1)?.number ?? 0) + 1;
    this.model = after(this.model, { type: 'command-began', number, line });
    const outcome = await this.#run(line.split(' ')).catch((error: unknown) => {
      if (!(error instanceof SynodError)) throw error;
    });
    const [name, token = ''] = line.split(' ');
    const kind = kinds[name as keyof typeof kinds];
    const request = kind && { kind, token, tag: outcome?.tag };
    this.model = after(this.model, {
      type: 'command-ended',
      number,
      failed: !outcome,
      lines: [],
      read: outcome?.read,
      request,
    });
    this.#refresh();
    return outcome !== undefined;
  }

  isUp(server: NodeId): boolean {
    return this.#simulation.isUp(server);
  }

  /** The counter of the token's tag on each disk, or 0 where there is no copy. */
  versionsOf(token: string): number[] {
    return this.servers.map((server) => this.#cellOf(server, tokenKey(token))?.tag[0] ?? 0);
  }

  async #run([name, target = '', argument]: readonly string[]): Promise<Outcome> {
    if (name!.endsWith('Token')) return this.#request(name!, target, argument);
    if (this.isUp(target) === (name === 'RestartServer')) throw new SynodError('invalid_argument', 'not now');
    if (name === 'CrashServer') this.#simulation.crash(target);
    if (name === 'RestartServer') this.#simulation.restart(target);
    if (name === 'Disconnect') this.disconnected.add(target);
    if (name === 'Connect') this.disconnected.delete(target);
    if (name === 'Silence') this.silences.set(target, argument ? tokenKey(argument) : 'all');
    if (name === 'Unsilence' || name === 'CrashServer') this.silences.delete(target);
    for (const from of this.servers) {
      for (const to of this.servers.filter((other) => other !== from)) {
        if (this.disconnected.has(from) || this.disconnected.has(to)) this.#simulation.cut(from, to);
        else this.#simulation.mend(from, to);
      }
    }
    return { lines: [] };
  }

  async #request(name: string, id: string, argument = ''): Promise<Outcome> {
    const server = name === 'ReadToken' ? argument : this.#tokens.find((token) => token.id === id)!.writer;
    if (!this.isUp(server) || this.#isSilent(server, tokenKey(id))) throw new SynodError('unavailable', 'no answer');
    const manager = this.#managers.get(server)!;
    const outcomeOf = ({ tag }: { readonly tag: Tag }): Outcome => ({ lines: [], tag });
    if (name === 'ReadToken') {
      const read = await this.#answer(manager.read(id));
      return { ...outcomeOf(read), read };
    }
    if (name === 'DropToken') return outcomeOf(await this.#answer(manager.drop(id)));
    if (name === 'CreateToken') return outcomeOf(await this.#answer(manager.create(id)));
    return outcomeOf(await this.#answer(manager.write({ id, name: argument, domain })));
  }

  /** Simulates for as long as a manager asks its machine. */
  async #answer<T>(request: Promise<T>): Promise<T> {
    request.catch(() => {});
    await nextTurn();
    while (this.#unanswered > 0) {
      this.#simulation.runUntil(() => this.#unanswered === 0, { within: 60_000 });
      await nextTurn();
    }
    return request;
  }

  #newManager(self: NodeId): TokenManager {
    const registers = new LoopRegisters((command, done) => {
      this.#unanswered++;
      this.#simulation.invoke(self, command, (result) => {
        this.#unanswered--;
        done(result);
      });
    });
    return new TokenManager({ self, scheme: { tokens: this.#tokens }, registers, pool: pool as SearchPool });
  }

  #isSilent(server: NodeId, key: string | undefined): boolean {
    const silence = this.silences.get(server);
    return silence !== undefined && (silence === 'all' || silence === key);
  }

  #silence(flight: Flight): void {
    const { items } = flight.message as { readonly items?: readonly { readonly key: string }[] };
    if (this.#isSilent(flight.from, items?.[0]?.key)) Simulation.flights(this.#simulation).drop(flight);
  }

  /** Lets the servers come to rest, and gives the model what the feed would fetch. */
  #refresh(): void {
    this.#simulation.run({ for: 1_000 });
    this.model = after(this.model, ...this.servers.flatMap((server) => this.#newsOf(server)));
  }

  #newsOf(server: NodeId): News[] {
    if (!this.isUp(server)) return [{ type: 'reach', server, reach: 'down', reason: 'killed' }];
    const others = this.servers.filter((node) => node !== server);
    const isLinked = (node: NodeId) => this.isUp(node) && !this.disconnected.has(node);
    const peers = others.map((node) => ({ node, linked: isLinked(server) && isLinked(node), knowsThis: true }));
    const silence = this.silences.get(server);
    const silences = silence ? [{ key: silence === 'all' ? undefined : silence, phase: undefined, active: true }] : [];
    const inspected = this.#tokens.map(({ id }) => tokenKey(id)).filter((key) => !this.#isSilent(server, key));
    const cells = inspected.flatMap((key) => this.#cellOf(server, key) ?? []);
    return [nodeReport(server, { peers, silences }), { type: 'cells', server, cells, inspected }];
  }

  #cellOf(server: NodeId, key: string): NodeCell | undefined {
    const bytes = this.#simulation.durable(server).get(registerKeys.cell(key));
    const record = bytes && registerRecordCodec.decode(registerKeys.cell(key), bytes);
    return record?.kind === 'cell' ? nodeCellOf({ key, cell: record }) : undefined;
  }
}

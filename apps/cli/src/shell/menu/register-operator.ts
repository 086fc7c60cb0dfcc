import type { TokenHandle } from '@synod/client';
import { SynodError, type NodeId } from '@synod/kernel';
import type { Domain } from '@synod/tokens/vocabulary';
import type { RegisterCluster } from '@synod/lab';
import { naming } from '@synod/lab/internal/cluster';
import { shownName } from '@synod/lab/internal/text';
import { tokenAnswer } from '../../commands/registers/token-answers.js';
import { awaitSearch, reading, readingAt, writing, type SearchingRequest } from '../../commands/token-search.js';
import type { RegisterReport, TokenRead } from '@synod/transport/client';
import { RegisterView } from '../../cluster/register-view.js';
import { askServers } from './ask-servers.js';
import { reported, type SearchControl } from './search-control.js';
import type { Facts, PerformanceFacts } from './facts.js';
import type { RegisterNames } from './known-names.js';
import { RegisterPreview } from './register-preview.js';
import { said, startedElsewhere } from './said.js';
import type { Processes, ServerCommands } from './server-commands.js';
import { tokenFacts } from './token-facts.js';
import { applyCommand, TokenScheme } from './token-scheme.js';

/** How long a request may take apart from its search, and how long links may take to come up or to end. */
const timeoutMs = 10_000;

export interface RegisterOperatorOptions {
  readonly cluster: RegisterCluster;
  /** Undefined if the servers were started elsewhere. */
  readonly processes?: Processes;
  /** @internal The file that describes the servers; undefined if they were found by their address. */
  readonly configFile?: string | undefined;
  /** @internal Whether `--tokens` has written that file and its scheme, so that `CreateToken` may add to it. */
  readonly isGenerated?: boolean;
  /** @internal Whether results stand below the panes of the terminal UI, one of which is also called Tokens. */
  readonly hasPanes?: boolean;
}

/** Runs the token commands on running register servers. */
export class RegisterOperator implements ServerCommands, RegisterNames {
  readonly forecast: RegisterPreview;
  readonly #cluster: RegisterCluster;
  readonly #processes: Processes | undefined;
  readonly #view: RegisterView;
  readonly #hasPanes: boolean;
  readonly #configFile: string | undefined;
  readonly #scheme: TokenScheme | undefined;

  constructor(options: RegisterOperatorOptions) {
    const { cluster, processes, configFile, isGenerated, hasPanes = false } = options;
    this.#cluster = cluster;
    this.#processes = processes;
    this.#view = new RegisterView(cluster);
    this.#hasPanes = hasPanes;
    this.#configFile = configFile;
    this.#scheme = isGenerated && configFile !== undefined ? new TokenScheme(cluster, configFile) : undefined;
    this.forecast = new RegisterPreview(cluster, this.hasProcesses, this.#scheme);
  }

  get hasProcesses(): boolean {
    return this.#processes !== undefined;
  }

  /** Why no server can be silenced; undefined if some may allow it. */
  get whyNoSilence(): string | undefined {
    const { servers, refusesFaults } = this.#cluster;
    if (!servers.every((server) => refusesFaults.has(server))) return undefined;
    return 'the servers were started without --allow-faults';
  }

  get servers(): readonly NodeId[] {
    return this.#cluster.servers;
  }

  get nodes(): RegisterNames['nodes'] {
    return this.#cluster.layout.nodes;
  }

  get tokenIds(): readonly string[] {
    return this.#cluster.layout.tokens.map(({ id }) => id);
  }

  /** @internal */
  get addsTokens(): boolean {
    return this.#scheme !== undefined;
  }

  /** @internal */
  howToAdd(id: string): string {
    if (this.#scheme) return `CreateToken ${shownName(id)} adds it`;
    const advice = `Add it to the scheme, and run ${applyCommand(this.#configFile, this.#cluster)}`;
    return this.#configFile === undefined ? `${advice} with the servers' configuration file` : advice;
  }

  /** Lists every token with the local state of each replica. */
  async tokens(): Promise<Facts> {
    const { tokens } = this.#cluster.layout;
    const { answers, silent } = await askServers(
      this.nodes.map(({ id }) => id),
      (server) => this.#view.look(server),
    );
    const looks = new Map(answers.map((look) => [look.server, look]));
    const state = (server: NodeId) => this.#view.state(server);
    return { kind: 'tokens', tokens: tokens.map((token) => tokenFacts(token, looks, state)), silent };
  }

  /** Learns of the layout that `synod cluster apply` may have put in force. */
  learnLayout(): Promise<void> {
    return this.#cluster.learnLayout();
  }

  /** Without a `reader`, the client chooses one, and tries others if it fails. */
  async read(id: string, reader?: NodeId, control?: SearchControl): Promise<Facts> {
    const { token, tag } = await reported({ kind: 'read', token: id }, control, () =>
      reader === undefined
        ? search('read', reading(this.#cluster.client.token(id)), control)
        : this.#readAt(id, reader, control),
    );
    control?.onRead?.({ token, tag });
    return { kind: 'token', ...tokenAnswer(token, tag) };
  }

  async write(id: string, name: string, domain: Domain, control?: SearchControl): Promise<Facts> {
    const { partial, tag } = await reported({ kind: 'write', token: id }, control, () =>
      search('write', writing(this.#atWriter(id), { name, domain }), control),
    );
    return { kind: 'token', ...tokenAnswer({ id, name, domain, partial }, tag) };
  }

  /** Re-creates a dropped token, or adds a new one to the scheme of `--tokens`. */
  async create(id: string, control?: SearchControl): Promise<Facts> {
    if (this.#scheme?.lacks(id)) {
      this.forecast.create(id);
      const writer = await this.#scheme.add(id);
      return said(`token ${shownName(id)} was added to the scheme: ${writer} writes it, and the others read it.`);
    }
    const { tag } = await reported({ kind: 'create', token: id }, control, () => this.#atWriter(id).create());
    return { kind: 'token-created', id, tag };
  }

  async drop(id: string, control?: SearchControl): Promise<Facts> {
    const { tag } = await reported({ kind: 'drop', token: id }, control, () => this.#atWriter(id).drop());
    return { kind: 'token-dropped', id, tag };
  }

  /** Makes the server stop sending messages about the token, or all messages if there is no token. */
  async silence(server: NodeId, token: string | undefined): Promise<Facts> {
    this.forecast.requireFaults(server);
    await this.#cluster.admin(server).silence({ token, phase: undefined, afterMs: 0 });
    const about = token === undefined ? 'sends no messages' : `sends no messages about token ${shownName(token)}`;
    const lift = ['Unsilence', server, ...(token === undefined ? [] : [shownName(token)])].join(' ');
    return said(`${server} is silent: it ${about}, until ${lift} or its restart.`);
  }

  async unsilence(server: NodeId, token: string | undefined): Promise<Facts> {
    this.forecast.requireFaults(server);
    await this.#cluster.admin(server).unsilence({ token });
    return said(`${server} sends messages${token === undefined ? '' : ` about token ${shownName(token)}`} again.`);
  }

  async performance(server: NodeId, recent: number): Promise<PerformanceFacts> {
    const report = await this.#view.performance(server, recent);
    return { server, state: this.#view.state(server), requests: 'operation', report };
  }

  async crash(server: NodeId): Promise<Facts> {
    if (!this.#processes || !this.forecast.isOwn(server)) throw startedElsewhere(server, 'kill');
    this.forecast.requireRunning(server);
    await this.#processes.crash(server);
    const command = this.#hasPanes ? 'The command Tokens' : 'Tokens';
    return said(
      `${server} was killed (SIGKILL). ${command} still shows its data; RestartServer ${server} restarts it.`,
    );
  }

  async restart(server: NodeId): Promise<Facts> {
    if (!this.#processes || !this.forecast.isOwn(server)) throw startedElsewhere(server, 'start');
    await this.#processes.restart(server);
    const how = !this.#cluster.isLinked(server) ? `, without links until Connect ${server}` : ' and is ready';
    return said(`${server} restarted from its data${how}.`);
  }

  async disconnect(server: NodeId): Promise<Facts> {
    this.forecast.requireRunning(server);
    await this.#cluster.isolate(server);
    await this.#untilLinked(server, []);
    const others = this.servers.filter((other) => other !== server);
    return said(`${server} is cut off from ${others.join(', ')}, until Connect ${server}.`);
  }

  async connect(server: NodeId): Promise<Facts> {
    this.forecast.requireRunning(server);
    await this.#cluster.rejoin(server);
    const connected = this.#cluster.running().filter((other) => this.#cluster.isLinked(other));
    const linked = await this.#untilLinked(server, connected);
    if (linked.length > 0) return said(`${server} is linked to ${linked.join(', ')}.`);
    return said(`${server} has its links enabled, but no connected server shares a token with it.`);
  }

  /** Waits until a server is linked to exactly those of its peers that are in `others`, and returns them. */
  async #untilLinked(server: NodeId, others: readonly NodeId[]): Promise<NodeId[]> {
    const { board } = this.#cluster;
    const stands = ({ peers }: RegisterReport) => peers.every(({ node, linked }) => linked === others.includes(node));
    await board.until([server], stands, 'connect', timeoutMs);
    return board.get(server)!.peers.flatMap(({ node, linked }) => (linked ? [node] : []));
  }

  #readAt(id: string, reader: NodeId, control: SearchControl | undefined): Promise<TokenRead> {
    this.forecast.requireReader(id, reader);
    return naming(reader, search('read', readingAt(this.#cluster.connection(reader), id), control));
  }

  /** Returns the handle for changing a token. Throws if its writer is not running. */
  #atWriter(id: string): TokenHandle {
    this.forecast.writerOf(id);
    return this.#cluster.client.token(id);
  }
}

const cancellations = {
  read: 'The read and its search were cancelled.',
  write: 'The write was cancelled, and its outcome is unknown: it may still take effect. Tokens shows what is stored.',
};

/** Waits for a request as long as its search needs, or until the user cancels it. */
async function search<T>(
  kind: 'read' | 'write',
  request: SearchingRequest<T>,
  control: SearchControl | undefined,
): Promise<T> {
  const { signal, onProgress = () => undefined } = control ?? {};
  try {
    return await awaitSearch(request, { timeoutMs, includesSearch: false, onProgress, signal });
  } catch (error) {
    if (!signal?.aborted) throw error;
    throw new SynodError('cancelled', cancellations[kind], { definite: kind === 'read', cause: error });
  }
}

import { SynodError, type NodeId } from '@synod/kernel';
import { newWriterAdvice, unknownToken } from '@synod/tokens/internal/vocabulary';
import type { Domain } from '@synod/tokens/vocabulary';
import type { RegisterCluster } from '@synod/lab';
import { shownName } from '@synod/lab/internal/text';
import type { TokenLayout } from '@synod/transport/client';
import { counted } from '@synod/kernel/internal/narrator';
import { doesNotAnswer, hasCrashed, refusesFaults, startedElsewhere } from './said.js';
import type { ServerPreview } from './server-commands.js';
import type { TokenScheme } from './token-scheme.js';

/** One-line previews of the token commands. Each throws `SynodError` if the command would be refused. */
export class RegisterPreview implements ServerPreview {
  readonly #cluster: RegisterCluster;
  readonly #hasProcesses: boolean;
  readonly #scheme: TokenScheme | undefined;

  constructor(cluster: RegisterCluster, hasProcesses: boolean, scheme?: TokenScheme) {
    this.#cluster = cluster;
    this.#hasProcesses = hasProcesses;
    this.#scheme = scheme;
  }

  tokens(): string {
    const { tokens } = this.#cluster.layout;
    return `shows ${counted(tokens.length, 'token')} and the local state of each replica`;
  }

  read(id: string, reader?: NodeId): string {
    const { replicas } = this.#token(id);
    if (reader === undefined) return `reads token ${shownName(id)} from a majority of ${replicas.join(', ')}`;
    this.requireReader(id, reader);
    return `${reader} reads token ${shownName(id)} from a majority of its ${counted(replicas.length, 'replica')}`;
  }

  write(id: string, name: string, { low, mid, high }: Domain): string {
    return `writes ${JSON.stringify(name)} [${low}, ${mid}, ${high}) to token ${shownName(id)}, at ${this.writerOf(id)}`;
  }

  create(id: string): string {
    if (this.#scheme?.lacks(id)) {
      this.#scheme.checkId(id);
      for (const node of this.#cluster.layout.nodes) this.#requireTakingPart(node.id);
      return `adds token ${shownName(id)} to the scheme, and applies it`;
    }
    return `re-creates token ${shownName(id)}, at ${this.writerOf(id)}`;
  }

  drop(id: string): string {
    return `drops token ${shownName(id)}, at ${this.writerOf(id)}: deletes its name and state`;
  }

  silence(server: NodeId, token: string | undefined): string {
    this.requireFaults(server);
    return token === undefined
      ? `${server} stops sending messages`
      : `${server} stops sending messages about token ${shownName(token)}`;
  }

  unsilence(server: NodeId, token: string | undefined): string {
    this.requireFaults(server);
    return token === undefined
      ? `lifts all silences of ${server}`
      : `lifts the silence of ${server} about token ${shownName(token)}`;
  }

  crash(server: NodeId): string {
    if (!this.isOwn(server)) throw startedElsewhere(server, 'kill');
    this.requireRunning(server);
    return `kills the process of ${server} (SIGKILL)`;
  }

  restart(server: NodeId): string {
    if (!this.isOwn(server)) throw startedElsewhere(server, 'start');
    if (this.#cluster.isRunning(server)) throw new SynodError('invalid_argument', `${server} is already running`);
    return `restarts ${server} from its data${this.#cluster.isLinked(server) ? '' : ', without links'}`;
  }

  disconnect(server: NodeId): string {
    this.requireRunning(server);
    if (!this.#cluster.isLinked(server)) return `${server} has no links: nothing changes`;
    const others = this.#cluster.servers.filter((other) => other !== server);
    return `cuts the links of ${server} to ${others.join(', ')} until Connect ${server}`;
  }

  connect(server: NodeId): string {
    this.requireRunning(server);
    return `enables all links of ${server}`;
  }

  /** Whether the server's process was started here. That of a node which a later layout has added was not. */
  isOwn(server: NodeId): boolean {
    return this.#hasProcesses && !this.#cluster.hasJoined(server);
  }

  /** Throws `SynodError` `unavailable`. */
  requireRunning(server: NodeId): void {
    if (this.#cluster.isRunning(server)) return;
    throw this.isOwn(server) ? hasCrashed(server) : doesNotAnswer(server);
  }

  /** Throws `SynodError` if the server is no replica of the token, or is not running. */
  requireReader(id: string, server: NodeId): void {
    const { replicas } = this.#token(id);
    if (!replicas.includes(server))
      throw new SynodError('unauthorised', `${server} may not read token ${shownName(id)}: ask ${replicas.join(', ')}`);
    this.requireRunning(server);
  }

  /** Throws `SynodError` if the server is not running, or is known to refuse faults. */
  requireFaults(server: NodeId): void {
    this.requireRunning(server);
    if (this.#cluster.refusesFaults.has(server)) throw refusesFaults(server);
  }

  /**
   * Returns the writer of a token. Throws `SynodError` `unavailable` if it is not running, because the client would
   * keep retrying.
   */
  writerOf(id: string): NodeId {
    const { writer } = this.#token(id);
    if (this.#cluster.isRunning(writer)) return writer;
    const why = this.isOwn(writer) ? hasCrashed(writer) : doesNotAnswer(writer);
    throw new SynodError(
      'unavailable',
      `only ${writer} can change token ${shownName(id)}: ${why.message}. If it is lost, ${newWriterAdvice}`,
    );
  }

  /** Throws `SynodError` `unavailable` if the server could not take part in a change of the layout. */
  #requireTakingPart(server: NodeId): void {
    const refusal = (why: string): SynodError =>
      new SynodError('unavailable', `a new token needs all servers, but ${why}`);
    if (!this.#cluster.isRunning(server)) {
      throw refusal((this.isOwn(server) ? hasCrashed(server) : doesNotAnswer(server)).message);
    }
    if (!this.#cluster.isLinked(server)) throw refusal(`${server} has no links: Connect ${server} reconnects it`);
    const silences = this.#cluster.board.get(server)?.silences ?? [];
    if (silences.some(({ key }) => key === undefined))
      throw refusal(`${server} is silent: Unsilence ${server} ends that`);
  }

  #token(id: string): TokenLayout {
    const token = this.#cluster.layout.tokens.find((one) => one.id === id);
    if (!token) throw unknownToken(id);
    return token;
  }
}

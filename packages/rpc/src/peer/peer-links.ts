import { status, type ServerDuplexStream } from '@grpc/grpc-js';
import {
  compareNatural,
  invariant,
  SynodError,
  type ErrorCode,
  type NodeId,
  type Outgoing,
  type Transport,
  type TransportEvents,
} from '@synod/kernel';
import type { LinkFaults } from '../admin/admin-backend.js';
import { peerLink } from '../encoding/link-frames.js';
import type { MessageCodec } from '../encoding/message-codec.js';
import type { Hello, LinkRequest, LinkResponse } from '../gen/synod/peer/v1/peer.js';
import type { GrpcService } from '../host/grpc-service.js';
import { Dialer } from './dialer.js';
import { helloTo, nameless, diskStateIn, whyNot, type DiskIdentity, type LinkIdentity } from './handshake.js';
import { InboundStream, type Receiver } from './inbound-stream.js';
import type { LinkEvent, MissingPeer } from './link-event.js';
import { defaultLinkLimits, type LinkLimits } from './link-limits.js';
import { LinkLog } from './link-log.js';
import { LinkMembers, supersededBy, type LinkMember } from './link-members.js';
import { closedForNow, PeerLink } from './peer-link.js';

export interface PeerLinksOptions<M> extends LinkIdentity {
  /** Where the other nodes listen, `host:port`. This node itself may stand among them. */
  readonly peers: ReadonlyMap<NodeId, string>;
  readonly codec: MessageCodec<M>;
  readonly limits?: Partial<LinkLimits>;
  /**
   * Asked for every message that is to be sent: what is sent of it. The rest vanishes without a word; undefined: all of
   * it. Default: all is sent.
   */
  readonly audible?: (message: M) => M | undefined;
  /** Told what happens to the links. */
  readonly report?: (event: LinkEvent) => void;
  /** Told, perhaps more than once, when another disk has taken this node's place for good, or another process holds it. */
  readonly replaced?: (reason: string) => void;
}

/**
 * Carries messages between the nodes of a cluster: one long-lived gRPC stream per direction and pair, one frame per
 * peer and turn. Order is kept per pair while a link stands; when it breaks, what was under way is lost.
 *
 * Its `service` belongs on the node's gRPC server. That server must receive messages of `frameBytes` and a bit
 * (1 MiB is plenty), allow one stream per connection, and set no `max_connection_age`: it would cut the links.
 */
export class PeerLinks<M> implements Transport<M> {
  /** What the node's server must serve, so that its peers can dial it. */
  readonly service: GrpcService;
  readonly #own: LinkIdentity;
  readonly #codec: MessageCodec<M>;
  readonly #limits: LinkLimits;
  readonly #audible: (message: M) => M | undefined;
  readonly #log: LinkLog;
  readonly #replaced: (reason: string) => void;
  readonly #members = new LinkMembers();
  #disk: DiskIdentity = nameless;
  readonly #links: ReadonlyMap<NodeId, PeerLink>;
  #events: TransportEvents<M> | undefined;
  #closed = false;
  #allowed: ReadonlySet<NodeId>;
  #dropTo: ReadonlySet<NodeId> = new Set();
  #dropFrom: ReadonlySet<NodeId> = new Set();
  #held = false;

  constructor(options: PeerLinksOptions<M>) {
    const { peers, codec, limits, audible, report, replaced, ...own } = options;
    this.#own = own;
    this.#codec = codec;
    this.#limits = { ...defaultLinkLimits, ...limits };
    this.#audible = audible ?? ((message) => message);
    this.#log = new LinkLog(report);
    this.#replaced = replaced ?? (() => {});
    const others = [...peers].filter(([peer]) => peer !== own.self);
    this.#links = new Map(others.map(([peer, address]) => [peer, this.#link(peer, address)]));
    this.#allowed = new Set(this.#links.keys());
    this.service = {
      name: 'synod.peer.v1.PeerService',
      definition: { link: peerLink },
      essential: true,
      windowBytes: this.#limits.windowBytes,
      implementation: { link: (call: ServerDuplexStream<LinkRequest, LinkResponse>) => this.#accept(call) },
      countsItself: ['Link'],
      close: () => this.close(),
    };
  }

  start(events: TransportEvents<M>): void {
    invariant(this.#events === undefined, 'a transport starts once');
    this.#events = events;
    this.#keepLinks();
  }

  send(messages: readonly Outgoing<M>[], number: number): void {
    const turns = new Map<PeerLink, Uint8Array[]>();
    let encoded: M | undefined;
    let bytes: Uint8Array | undefined;
    for (const { to, message: whole } of messages) {
      const link = this.#links.get(to);
      if (!link?.sends || this.#dropTo.has(to)) continue;
      const message = this.#audible(whole);
      if (message === undefined) continue;
      // A message to several peers stands there once for each, one after the other.
      if (message !== encoded) bytes = this.#encode(to, message);
      encoded = message;
      if (!bytes) continue;
      if (bytes.length > this.#limits.messageBytes) {
        this.#log.drop(to, 1, `a message of ${bytes.length} bytes is too long to send`);
        continue;
      }
      const turn = turns.get(link);
      if (turn === undefined) turns.set(link, [bytes]);
      else turn.push(bytes);
    }
    for (const [link, turn] of turns) {
      if (link.send(turn, number)) this.#log.sent(link.peer);
      else this.#log.drop(link.peer, turn.length, `more than ${this.#limits.queueBytes} bytes are queued for sending`);
    }
  }

  announce(number: number): void {
    for (const [peer, link] of this.#links) if (!this.#dropTo.has(peer)) link.announce(number);
  }

  hold(held: boolean): void {
    this.#held = held;
    for (const link of this.#links.values()) link.hold(held);
  }

  /**
   * Keeps links to exactly these peers; this node itself may stand among them. The others' streams are closed, and
   * refused until they are allowed again. Throws `SynodError` `unknown_server`, having changed nothing.
   */
  setLinks(allowed: readonly NodeId[] | 'all'): void {
    const names = allowed === 'all' ? [...this.#links.keys()] : allowed;
    this.#checkNames(names);
    this.#allowed = new Set(names);
    this.#keepLinks();
  }

  /** What this node says of its disk from now on. */
  setDisk(disk: DiskIdentity): void {
    this.#disk = disk;
  }

  /** A peer was replaced: it is dialled at its new address, and its name is closed to every disk before. */
  setMember(peer: NodeId, member: LinkMember): void {
    this.#members.set(peer, member);
    this.#links.get(peer)?.moveTo(member.address, member.disk, supersededBy(peer, member));
  }

  /** The peers that links are kept to, in natural order. */
  get allowed(): NodeId[] {
    return [...this.#links.keys()].filter((peer) => this.#allowed.has(peer)).sort(compareNatural);
  }

  /**
   * Lets messages vanish silently, one way or both, while the links stand. Replaces the faults set before.
   * Throws `SynodError` `unknown_server`, having changed nothing.
   */
  setFaults({ dropTo, dropFrom }: LinkFaults): void {
    this.#checkNames([...dropTo, ...dropFrom]);
    this.#dropTo = new Set(dropTo);
    this.#dropFrom = new Set(dropFrom);
  }

  /** The peers whose links are up, in natural order. */
  get connected(): NodeId[] {
    return [...this.#links.values()]
      .filter((link) => link.up)
      .map(({ peer }) => peer)
      .sort(compareNatural);
  }

  /** The peers whose links are down, and why, in natural order. */
  get missing(): MissingPeer[] {
    return [...this.#links.values()]
      .filter((link) => !link.up)
      .map((link) => ({ peer: link.peer, address: link.address, reason: this.#whyDown(link) }))
      .sort((a, b) => compareNatural(a.peer, b.peer));
  }

  /** The identity of the disk that a peer runs on; undefined while it is out of reach, or where disks have none. */
  diskOf(peer: NodeId): string | undefined {
    return this.#links.get(peer)?.disk || undefined;
  }

  /** Resolves when every peer that links are kept to was reached once, has refused this node, or could not be reached. */
  async tried(): Promise<void> {
    await Promise.all([...this.#links.values()].filter(({ kept }) => kept).map(({ tried }) => tried));
  }

  /** Messages that were not sent because too many waited, or because they were too long. */
  get dropped(): number {
    return this.#log.dropped;
  }

  /** Ends all links for good. What waits to be sent is lost. */
  close(): void {
    this.#closed = true;
    this.#keepLinks();
  }

  #link(peer: NodeId, address: string): PeerLink {
    const hello = (): Hello => {
      return helloTo(peer, this.#own, this.#started().standing, this.#disk, this.#members.addressOf(this.#own.self));
    };
    const dialer = new Dialer(address, hello, this.#limits, {
      changed: () => link.judge(),
      refused: (reason, code) => this.#refused(link, reason, code),
      unreachable: (reason) => this.#log.unreachable(peer, link.address, reason),
    });
    const link: PeerLink = new PeerLink(peer, dialer, (up) => this.#changed(peer, up));
    return link;
  }

  #whyDown({ peer, sends }: PeerLink): string {
    if (!this.#allowed.has(peer)) return 'the link is switched off on this server';
    if (sends) return 'it answers, but has not connected to this server';
    return this.#log.failureOf(peer) ?? 'connecting';
  }

  #started(): TransportEvents<M> {
    invariant(this.#events, 'links are kept once the transport has started');
    return this.#events;
  }

  #keepLinks(): void {
    const running = this.#events !== undefined && !this.#closed;
    for (const [peer, link] of this.#links) link.keep(running && this.#allowed.has(peer));
  }

  #accept(call: ServerDuplexStream<LinkRequest, LinkResponse>): void {
    new InboundStream(call, this.#limits, (stream, hello) => this.#greet(stream, hello));
  }

  #greet(stream: InboundStream, hello: Hello): Receiver | undefined {
    const { self } = this.#own;
    const refuse = (code: status, reason: string) => void stream.end(code, reason);
    const problem = whyNot(hello, this.#own);
    if (problem !== undefined) return refuse(status.FAILED_PRECONDITION, problem);
    const link = this.#links.get(hello.from);
    if (link === undefined) return refuse(status.FAILED_PRECONDITION, `${self} knows no node '${hello.from}'`);
    if (!link.kept) return refuse(status.UNAVAILABLE, closedForNow);
    const rejection = this.#members.validate(hello);
    if (rejection) return void stream.refuse(rejection);
    const isDuplicate = this.#members.isBehind(hello) ? undefined : link.isDuplicate(hello);
    if (isDuplicate) {
      return void isDuplicate.then((is) => (is ? this.#refuseDuplicate(stream, link) : stream.greetAgain(hello)));
    }
    const events = this.#started();
    const lacks = events.greet(link.peer, diskStateIn(hello));
    if (lacks !== undefined) return void stream.refuse(new SynodError('disk_cut', lacks));
    stream.welcome(events.standing.incarnation);
    // Only over a link does a node that is new here hear where its peers are: it must be able to answer one that moved.
    if (this.#members.isBehind(hello)) link.dialAt(hello.address);
    link.accept(stream, hello);
    if (this.#held) link.hold(true);
    return {
      heard: (number) => {
        if (!this.#dropFrom.has(link.peer)) events.heard(link.peer, number);
      },
      message: (bytes) => this.#deliver(link.peer, bytes),
      ended: (error) => {
        if (error) this.#log.failed(link.peer, error);
        link.lost(stream);
      },
    };
  }

  #refuseDuplicate(stream: InboundStream, { peer, address }: PeerLink): void {
    const reason = `${peer} is already running at ${address}: a second process cannot use its name, or a copy of its data`;
    this.#log.duplicate(peer, address);
    stream.refuse(new SynodError('replaced', reason));
  }

  #deliver(from: NodeId, bytes: Uint8Array): void {
    if (this.#dropFrom.has(from)) return;
    this.#events?.deliver(from, this.#decode(from, bytes));
  }

  /** Undefined if the codec throws: a message may be lost, but no other with it. */
  #encode(to: NodeId, message: M): Uint8Array | undefined {
    try {
      return this.#codec.encode(message);
    } catch (error) {
      this.#log.drop(
        to,
        1,
        `the codec cannot encode a message: ${error instanceof Error ? error.message : String(error)}`,
      );
      return undefined;
    }
  }

  #decode(from: NodeId, bytes: Uint8Array): M {
    try {
      return this.#codec.decode(bytes);
    } catch (cause) {
      const problem = cause instanceof Error ? cause.message : String(cause);
      throw new SynodError('invalid_argument', `a message from ${from} cannot be decoded: ${problem}`, { cause });
    }
  }

  #changed(peer: NodeId, up: boolean): void {
    this.#log.changed(peer, up);
    this.#events?.link(peer, up);
  }

  #refused({ peer, address }: PeerLink, reason: string, code: ErrorCode | undefined): void {
    this.#log.refused(peer, address, reason);
    if (code === 'disk_cut') this.#events?.refused(reason);
    if (code === 'replaced') this.#replaced(reason);
  }

  #checkNames(names: readonly NodeId[]): void {
    for (const name of names) {
      if (name !== this.#own.self && !this.#links.has(name)) {
        throw new SynodError('unknown_server', `there is no server '${name}'`);
      }
    }
  }
}

import type { NodeDescription, RegisterLayout, SynodClient, WatchedMessage } from '@synod/client';
import type { Want } from '../feed.js';
import type { Input, News } from '../model/input.js';
import { CurrentLayout } from './current-layout.js';
import type { Answering } from './fetching.js';
import { Follower, type Audience } from './follower.js';
import { Outbox } from './outbox.js';
import type { ShortId } from './short-ids.js';
import { Wanted } from './wanted.js';

/** Follows all servers that the client knows, and the peers that they name. */
export class Following implements Audience {
  readonly #client: SynodClient;
  readonly #outbox: Outbox;
  readonly #wanted: Wanted;
  readonly #layout: CurrentLayout;
  /** One for each server. */
  readonly #followers = new Set<Follower>();
  readonly #answering = new Map<Follower, Answering>();
  /** The cluster ids of the servers that have described themselves. */
  readonly #clusters = new Set<string>();

  constructor(client: SynodClient, shortId: ShortId, deliver: (inputs: readonly Input[]) => void) {
    this.#client = client;
    this.#outbox = new Outbox(deliver);
    this.#layout = new CurrentLayout(client, (layout) => this.#adopt(layout));
    this.#wanted = new Wanted({ client, shortId, layout: () => this.#layout.layout, send: this.#outbox.send });
    for (const { id, address } of client.servers) this.#follow(address, id);
    this.#sendCluster();
  }

  want(want: Want | undefined): void {
    this.#wanted.want(want);
  }

  close(): void {
    for (const follower of this.#followers) follower.close();
    this.#layout.close();
    this.#wanted.close();
    this.#outbox.close();
  }

  described(follower: Follower, { cluster, server, servers }: NodeDescription): void {
    const same = this.#followerOf(server);
    if (same && same !== follower) this.#leave(same);
    follower.id = server;
    this.#clusters.add(cluster);
    this.#followAll(servers);
  }

  reached(follower: Follower): void {
    // A server without a known id is listed by its address as soon as its reachability is known.
    if (follower.id === undefined) this.#sendCluster();
    this.#sendReach(follower);
  }

  failed(follower: Follower): void {
    if (this.#isRemoved(follower)) {
      this.#leave(follower);
      return this.#sendCluster();
    }
    const known = this.#client.servers.find(({ id }) => id !== undefined && id === follower.id);
    if (!known || known.address === follower.address) return;
    this.#leave(follower);
    this.#follow(known.address, known.id);
    this.#sendCluster();
  }

  lost(follower: Follower): void {
    // A follower that was dropped has a successor.
    if (!this.#followers.has(follower)) return;
    this.#answering.delete(follower);
    this.#layout.lost(follower.address);
    this.#wanted.lost(nameOf(follower));
  }

  send(follower: Follower, news: News): void {
    this.#outbox.send(news);
    const before = this.#answering.get(follower);
    if (news.type === 'event' && before) this.#layout.heard(before, news);
    if (news.type !== 'ledger-report' && news.type !== 'register-report') return;
    const answering: Answering = {
      id: nameOf(follower),
      address: follower.address,
      ledger: news.type === 'ledger-report' ? news.report : before?.ledger,
      registers: news.type === 'register-report' ? news.report : before?.registers,
    };
    this.#answering.set(follower, answering);
    this.#layout.heard(answering, news);
    this.#wanted.reported(answering);
  }

  sendMessage(message: WatchedMessage): void {
    this.#outbox.sendMessage(message);
  }

  #adopt(layout: RegisterLayout): void {
    this.#outbox.send({ type: 'layout', layout });
    this.#followAll(layout.nodes);
    this.#wanted.renewCells();
  }

  /** Whether the layout no longer lists a node. It is shown for as long as it runs, but not missed afterwards. */
  #isRemoved({ id }: Follower): boolean {
    const nodes = this.#layout.layout?.nodes;
    return id !== undefined && nodes !== undefined && !nodes.some((node) => node.id === id);
  }

  #followAll(servers: readonly { readonly id: string }[]): void {
    const known = new Map(this.#client.servers.map(({ id, address }) => [id, address]));
    for (const { id } of servers) {
      const address = known.get(id);
      if (this.#followerOf(id) || address === undefined) continue;
      const stranger = [...this.#followers].find((one) => one.address === address);
      if (stranger) this.#name(stranger, id);
      else this.#follow(address, id);
    }
    this.#sendCluster();
  }

  #follow(address: string, id: string | undefined): void {
    const follower = new Follower(this.#client, address, id, this);
    this.#followers.add(follower);
    void follower.run();
  }

  /** Drops a follower whose server is followed at another address. */
  #leave(follower: Follower): void {
    follower.close();
    this.lost(follower);
    this.#followers.delete(follower);
  }

  /** Gives a follower the id that a peer has reported for its address. */
  #name(follower: Follower, id: string): void {
    follower.id = id;
    if (follower.reach.reach === 'unknown') return;
    this.#sendCluster();
    this.#sendReach(follower);
  }

  #followerOf(id: string): Follower | undefined {
    return [...this.#followers].find((follower) => follower.id === id);
  }

  #sendCluster(): void {
    const shown = [...this.#followers].filter(({ id, reach }) => id !== undefined || reach.reach !== 'unknown');
    if (shown.length === 0) return;
    const servers = shown.map((follower) => ({
      id: nameOf(follower),
      address: follower.address,
      build: follower.build,
    }));
    this.#outbox.send({ type: 'cluster', cluster: [...this.#clusters].join(', '), servers });
  }

  #sendReach(follower: Follower): void {
    this.#outbox.send({ type: 'reach', server: nameOf(follower), ...follower.reach });
  }
}

function nameOf({ id, address }: Follower): string {
  return id ?? address;
}

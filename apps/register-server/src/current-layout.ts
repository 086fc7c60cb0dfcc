import type { NodeId } from '@synod/kernel';
import { groupsOf, numberOf, stageOf, type Group, type Layout } from '@synod/register/internal/layouts';
import type { Instruments } from '@synod/server';
import type { RegisterConfig, TokenManager } from '@synod/tokens';
import { keysIn, placementOf } from '@synod/tokens/internal/layouts';
import { writeInitial } from './initial-writes.js';
import { LayoutFinisher } from './layout-finisher.js';
import type { LayoutFollower } from './layout-follower.js';
import type { PeerAddresses } from './peer-addresses.js';
import type { RegisterHandler } from './register-handler.js';
import { StalledCopy } from './stalled-copy.js';
import type { TokenHandler } from './token-handler.js';

/** The parts of a node that depend on its layout. */
interface Parts {
  readonly follower: LayoutFollower;
  readonly gate: RegisterHandler;
  readonly addresses: PeerAddresses;
  readonly tokens: TokenManager;
  readonly tokenHandler: TokenHandler;
}

/**
 * - `recovering`: the gate is still closed. A layout is passed on, but work that needs the machine waits for `start`.
 * - `started`: the gate has opened, so a layout also starts that work.
 */
type Phase = 'recovering' | 'started';

/**
 * Holds the latest layout that the machine has reported, and passes it on to the rest of the node. It also starts the work
 * that a layout calls for: opening one that is sealed, and writing the initial values once it is open.
 */
export class CurrentLayout {
  readonly #file: RegisterConfig;
  readonly #instruments: Instruments;
  readonly #parts: Parts;
  readonly #finisher: LayoutFinisher;
  readonly #stalledCopy: StalledCopy;
  readonly #closing = new AbortController();
  #phase: Phase = 'recovering';
  #layout: Layout | undefined;
  #config: RegisterConfig;
  /** Undefined while this node has no keys. */
  #group: Group | undefined;
  #isFetching = false;
  /** The first node that has dialled with the fingerprint of this node's file, although that file does not list it. */
  #unknownNode: NodeId | undefined;

  /** `file`: the configuration that this node was started with. */
  constructor(file: RegisterConfig, instruments: Instruments, parts: Parts) {
    this.#file = file;
    this.#config = file;
    this.#group = groupsOf(placementOf(file)).get(instruments.server);
    this.#instruments = instruments;
    this.#parts = parts;
    this.#finisher = new LayoutFinisher(instruments, parts.follower, parts.gate);
    this.#stalledCopy = new StalledCopy(instruments.server);
  }

  /** Undefined until the machine reports one. Until then the node goes by its file. */
  get layout(): Layout | undefined {
    return this.#layout;
  }

  /** The file, with the keys of the latest layout. */
  get config(): RegisterConfig {
    return this.#config;
  }

  /** Whether shared keys connect a node with this one. */
  isInGroup(node: NodeId): boolean {
    return this.#group?.has(node) ?? false;
  }

  /** Why a sealed layout could not be opened at the last attempt. */
  get obstacle(): string {
    return this.#finisher.obstacle;
  }

  noteUnknownNode(node: NodeId): void {
    this.#unknownNode ??= node;
  }

  /**
   * Why an empty disk that has started with an outdated file cannot recover, if that seems to be the case. It does not
   * fetch the layout again, because an old disk could then draw a new bootstrap into its cluster.
   */
  get whyOutdated(): string | undefined {
    if (this.#unknownNode === undefined || this.#layout) return undefined;
    const { server } = this.#instruments;
    const cause = `its file is outdated: the cluster's layout has ${this.#unknownNode}, and the file has not`;
    return `${server} is waiting because ${cause}. Restart ${server} with the new file while its peers run`;
  }

  /** Names an outdated file as a possible cause, if this node goes by its file and its `cells` have long stood still. */
  whyPossiblyOutdated(cells: number): string | undefined {
    return this.#layout ? undefined : this.#stalledCopy.observe(cells, performance.now());
  }

  /** Makes the node go by a layout that the machine reports. The machine may report the same stage again. */
  adopt(layout: Layout): void {
    const isNewStage = stageOf(layout) !== stageOf(this.#layout);
    this.#layout = layout;
    this.#config = { ...this.#file, ...keysIn(layout, this.#file) };
    this.#group = groupsOf(layout).get(this.#instruments.server);
    this.#updateParts(layout);
    if (this.#phase === 'started') this.#finisher.follow(layout);
    if (!isNewStage) return;
    logLayout(layout, this.#instruments);
    const isOpen = !layout.previous;
    if (this.#phase === 'started' && isOpen) setImmediate(() => this.#writeInitialValues());
  }

  /** Called once, when the gate is open. */
  start(): void {
    this.#phase = 'started';
    if (this.#layout) this.#finisher.follow(this.#layout);
    this.#writeInitialValues();
  }

  /**
   * Asks the peers for the layout in the background, unless this node has one or is asking already. A node that has missed
   * a change starts with the new file and asks then, but its peers may have been down at that time.
   */
  fetchIfMissing(): void {
    if (this.#phase === 'recovering' || this.#layout || this.#isFetching) return;
    void this.#fetchAndLearn();
  }

  close(): void {
    this.#closing.abort();
    this.#finisher.close();
  }

  #updateParts(layout: Layout): void {
    const { addresses, gate, tokens, tokenHandler } = this.#parts;
    const config = this.#config;
    this.#instruments.members.setFingerprint(layout.fingerprints[0]!);
    addresses.setLayout(layout);
    gate.setKeys(config);
    const handedOver = config.tokens.filter((_, i) => layout.tokens[i]!.isHandedOver);
    tokens.setTokens(config.tokens, new Set(handedOver.map(({ id }) => id)));
    tokenHandler.refresh();
  }

  #writeInitialValues(): void {
    void writeInitial(this.#parts.tokens, this.#instruments.events, this.#closing.signal);
  }

  async #fetchAndLearn(): Promise<void> {
    const { follower, gate } = this.#parts;
    this.#isFetching = true;
    try {
      await follower.fetch();
      if (follower.fetched) await gate.changeLayout({ learn: follower.fetched });
    } catch {
      // A refused peer keeps dialling, and its next refusal starts another attempt.
    } finally {
      this.#isFetching = false;
    }
  }
}

function logLayout(layout: Layout, { server, events }: Instruments): void {
  const number = String(numberOf(layout));
  const isRemoved = !layout.previous && !layout.nodes.some(({ id }) => id === server);
  const state = layout.previous ? 'is chosen, and the keys that move are sealed' : 'is active';
  const message = `layout ${number} ${state}${isRemoved ? `; ${server} is not part of it, and can be stopped` : ''}`;
  events.add(isRemoved ? 'warn' : 'info', layout.previous ? 'layout-sealed' : 'layout-opened', message, {
    layout: number,
  });
}

import { SynodError, type NodeId } from '@synod/kernel';
import type { AccountId, LedgerBlock, ShortPolicy, Transfer } from '@synod/ledger';
import type { TransactionSet } from '@synod/ledger/file';
import { LedgerView, type LedgerCluster } from '@synod/lab';
import { missingBlocks } from '@synod/lab/internal/cluster';
import { counted } from '@synod/kernel/internal/narrator';
import { transferRow, type TransferRow } from '../play/played-transfer.js';
import type { Player } from '../play/player.js';
import { presentReasons } from '../play/present-reasons.js';
import { QueuePayer } from '../play/queue-payer.js';
import { Settlement } from '../play/settlement.js';
import { askServers } from './ask-servers.js';
import type { Facts, PerformanceFacts, SetFacts } from './facts.js';
import { LedgerPreview, noFile } from './ledger-preview.js';
import { OneAtATime } from './one-at-a-time.js';
import { Payments } from './payments.js';
import { said, startedElsewhere } from './said.js';
import type { Processes, ServerCommands } from './server-commands.js';
import { lineOf } from './words.js';

export interface LedgerOperatorOptions {
  readonly cluster: LedgerCluster;
  /** Undefined if the servers were started elsewhere. */
  readonly processes?: Processes;
  /** Undefined if there is no file to play. */
  readonly player?: Player;
  /** What becomes of a `Transfer` that stays short. Default: `queue`. */
  readonly short?: ShortPolicy;
}

/** Runs the ledger commands on a running ledger and its transaction file. */
export class LedgerOperator implements ServerCommands {
  readonly forecast: LedgerPreview;
  readonly payments: Payments;
  readonly #cluster: LedgerCluster;
  readonly #processes: Processes | undefined;
  readonly #player: Player | undefined;
  readonly #view: LedgerView;
  readonly #queues: QueuePayer;
  #accounts: readonly AccountId[] = [];
  /** Held by commands that change links or move money. */
  readonly #turns = new OneAtATime();
  /** Held while the commands after a set run. Separate from `#turns`, because they may change links themselves. */
  readonly #fileCommands = new OneAtATime();

  constructor({ cluster, processes, player, short = 'queue' }: LedgerOperatorOptions) {
    this.#cluster = cluster;
    this.#processes = processes;
    this.#player = player;
    this.#view = new LedgerView(cluster);
    this.#queues = new QueuePayer(cluster, player);
    this.forecast = new LedgerPreview({
      cluster,
      player,
      hasProcesses: this.hasProcesses,
      turns: this.#turns,
      fileCommands: this.#fileCommands,
    });
    this.payments = new Payments({
      cluster,
      player,
      preview: this.forecast,
      turns: this.#turns,
      short,
      queues: this.#queues,
    });
  }

  /** @internal See `QueuePayer.watch`. */
  watchQueues(signal: AbortSignal, onPaid: (paid: readonly Transfer[]) => void): Promise<void> {
    const isBusy = (): boolean => this.#turns.running !== undefined || this.#fileCommands.running !== undefined;
    return this.#queues.watch(isBusy, onPaid, signal);
  }

  get servers(): readonly NodeId[] {
    return this.#cluster.servers;
  }

  /** In natural order. */
  get accounts(): readonly AccountId[] {
    const { homes } = this.#cluster;
    if (this.#accounts.length !== homes.size) this.#accounts = [...homes.keys()];
    return this.#accounts;
  }

  /** Learns of accounts that other clients have opened. Returns undefined if there can be none. */
  learnAccounts(): Promise<void> | undefined {
    return this.#cluster.mayLackAccounts ? this.#cluster.learnAccounts() : undefined;
  }

  /** Asks a server that is linked to a majority, so that no opening is left behind in the log of another. */
  async openAccount(id: AccountId, home: NodeId): Promise<Facts> {
    const cluster = this.#cluster;
    const server = cluster.running().find((one) => cluster.linksOf(one).length + 1 >= cluster.majority);
    if (server === undefined)
      throw new SynodError('no_quorum', `${id} was not opened: no majority of the servers is connected`);
    await cluster.ledger.openAccount({ id, home }, { server });
    const { status } = await cluster.ledger.status(server);
    await cluster.reached(status.height, [server, ...cluster.linksOf(server)]);
    await cluster.learnAccounts();
    return said(`${id} is open, with home ${home}.`);
  }

  get hasProcesses(): boolean {
    return this.#processes !== undefined;
  }

  /** Why no sets can be played; undefined if there is a transaction file. */
  get whyNoSets(): string | undefined {
    return this.#player ? undefined : noFile(this.hasProcesses).message;
  }

  /** Maps a transfer's id on the wire to its id in the file, such as `S1-3`. */
  shortId(id: string): string {
    return this.payments.shortId(id);
  }

  async balances(accounts: readonly AccountId[]): Promise<Facts> {
    const homes = [...new Set(accounts.map((account) => this.#cluster.homes.get(account)!))];
    const places = new Map(accounts.map((account, i) => [account, i]));
    const { answers, silent } = await this.#ask(homes, async (home) => {
      const { balances } = await this.#view.balanceMap(home);
      const asked = balances.filter(({ account }) => this.#cluster.homes.get(account) === home && places.has(account));
      return asked.map(({ account, spendable, pending }) => {
        return { account, home, spendable, pending, state: this.#view.state(home) };
      });
    });
    const rows = answers.flat().sort((a, b) => places.get(a.account)! - places.get(b.account)!);
    return { kind: 'balances', rows, silent };
  }

  async logs(asked: readonly NodeId[]): Promise<Facts> {
    const { answers: servers, silent } = await this.#ask(asked, async (server) => {
      const log = await this.#view.log(server);
      const { entries, pending } = log;
      const reasons = await presentReasons(log, this.#cluster, this.#view);
      return { server, state: this.#view.state(server), entries, pending, reasons };
    });
    return { kind: 'logs', servers, silent };
  }

  async blocks(asked: readonly NodeId[]): Promise<Facts> {
    const { answers: servers, silent } = await this.#ask(asked, async (server) => {
      const height = await this.#view.height(server);
      const blocks: LedgerBlock[] = [];
      for await (const block of this.#view.blocks(server)) blocks.push(block);
      return { server, state: this.#view.state(server), blocks, missing: missingBlocks(blocks, height) };
    });
    return { kind: 'blocks', servers, silent };
  }

  async performance(server: NodeId, recent: number): Promise<PerformanceFacts> {
    const report = await this.#view.performance(server, recent);
    return { server, state: this.#view.state(server), requests: 'transfer', report };
  }

  /** Plays the next set; undefined after the last. */
  async nextIteration(): Promise<SetFacts | undefined> {
    const player = this.#player;
    if (!player) throw noFile(this.hasProcesses);
    this.#fileCommands.admit('NextIteration');
    const set = player.next;
    return this.#turns.run('NextIteration', `set ${set?.set} is being played`, async () => {
      if (this.#queues.look) await this.#queues.look;
      const crashed = set?.live.filter((server) => !this.#cluster.isRunning(server)) ?? [];
      const result = await player.playNext();
      if (!set || !result) return undefined;
      await this.#queues.noteSet();
      const commands = set.commands.map(({ name, args }) => lineOf([name, ...args]));
      return {
        kind: 'set',
        crashed,
        result,
        transfers: transferRows(set, player),
        commands,
        ...player.standing,
        ...this.#lostMajority(),
      };
    });
  }

  /** Runs the commands that the file lists after a set. The next set cannot begin until they are done. */
  behindSet(set: string, work: () => Promise<void>): Promise<void> {
    return this.#fileCommands.run('NextIteration', `the commands after set ${set} are running`, work);
  }

  noMoreSets(): Facts {
    const { total = 0, pending = [] } = this.#player ?? {};
    const waits = pending.length > 0 ? ` Still pending: ${pending.map(({ transfer }) => transfer.id).join(', ')}.` : '';
    return said(`${total === 1 ? 'The only set has' : `All ${total} sets have`} been played.${waits}`);
  }

  /** @internal As `noMoreSets`, with the present reason of each pending transfer. */
  async explainEnd(): Promise<Facts> {
    const waiting = (await this.#player?.explainPending()) ?? [];
    return { ...this.noMoreSets(), ...(waiting.length > 0 ? { waiting } : {}) };
  }

  /** A note for a result, if no running server is linked to a majority. */
  #lostMajority(): { readonly note?: string } {
    const cluster = this.#cluster;
    if (cluster.running().some((server) => cluster.linksOf(server).length + 1 >= cluster.majority)) return {};
    return {
      note: `No majority: a new block needs ${cluster.majority} of the ${this.servers.length} servers connected.`,
    };
  }

  async crash(server: NodeId): Promise<Facts> {
    const processes = this.#processes;
    if (!processes) throw startedElsewhere(server, 'kill');
    this.forecast.requireRunning(server);
    // A look at the queues would wait for the killed server, and the next command for that look.
    await this.#queues.pausedFor(() => processes.crash(server));
    const killed = said(
      `${server} was killed (SIGKILL). Its log and blocks can still be printed; RestartServer ${server} restarts it.`,
    );
    return { ...killed, ...this.#lostMajority() };
  }

  async restart(server: NodeId): Promise<Facts> {
    if (!this.#processes) throw startedElsewhere(server, 'start');
    await this.#processes.restart(server);
    const height = this.#cluster.board.get(server)?.status.height ?? 0;
    const chain = counted(height, 'block');
    if (this.#cluster.isLinked(server)) return said(`${server} restarted from its data and caught up: ${chain}.`);
    return said(
      `${server} restarted from its data with ${chain}. It has no links, because it is not live in this set or was disconnected.`,
    );
  }

  async disconnect(server: NodeId): Promise<Facts> {
    this.forecast.requireRunning(server);
    await this.#turns.run('Disconnect', `the links of ${server} are being cut`, () =>
      this.#cluster.setLinks((other) => {
        return other === server ? [] : this.#cluster.allowedLinks(other).filter((peer) => peer !== server);
      }),
    );
    const others = this.servers.filter((other) => other !== server).join(', ');
    const until = `until Connect ${server}${this.#player ? ' or the next set' : ''}`;
    return { ...said(`${server} is cut off from ${others}, ${until}.`), ...this.#lostMajority() };
  }

  async connect(server: NodeId): Promise<Facts> {
    this.forecast.requireRunning(server);
    const linked = this.servers.filter((other) => other === server || this.#cluster.allowedLinks(other).length > 0);
    await this.#turns.run('Connect', `${server} is being linked`, () =>
      this.#cluster.setLinks((other) => (linked.includes(other) ? linked : [])),
    );
    const others = this.#cluster.linksOf(server);
    return said(
      others.length > 0
        ? `${server} is linked to ${others.join(', ')}.`
        : `${server} has its links enabled, but no other server is connected.`,
    );
  }

  async balanceMap(target: string): Promise<Facts> {
    if (target.startsWith('account:')) return this.#accountMap(target.slice('account:'.length));
    const { answers: servers, silent } = await this.#ask(target === 'all' ? this.servers : [target], async (server) => {
      const { height, balances } = await this.#view.balanceMap(server);
      const byAccount = new Map(balances.map(({ account, spendable }) => [account, spendable]));
      return { server, state: this.#view.state(server), height, balances: byAccount };
    });
    return { kind: 'balance-maps', accounts: this.accounts, servers, silent };
  }

  async #accountMap(account: AccountId): Promise<Facts> {
    const { answers: views, silent } = await this.#ask(this.servers, async (server) => {
      const { balances } = await this.#view.balanceMap(server);
      const spendable = balances.find((balance) => balance.account === account)?.spendable ?? 0n;
      return { server, state: this.#view.state(server), balance: spendable };
    });
    if (silent.length > 0) return { kind: 'account-map', account, views, aggregate: undefined, silent };
    const settlement = new Settlement(await this.#view.initialBalances());
    await settlement.update(this.#view);
    return { kind: 'account-map', account, views, aggregate: settlement.balances.get(account) ?? 0n, silent };
  }

  #ask<T>(servers: readonly NodeId[], ask: (server: NodeId) => Promise<T>): ReturnType<typeof askServers<T>> {
    return askServers(servers, async (server) => {
      await this.#view.probe(server);
      return ask(server);
    });
  }
}

function transferRows({ transfers }: TransactionSet, player: Player): TransferRow[] {
  const played = new Map([...player.played].map((one) => [one.transfer.id, one]));
  return transfers.map((transfer) => transferRow(played.get(transfer.id)!));
}

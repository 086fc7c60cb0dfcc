import { SynodError, type NodeId } from '@synod/kernel';
import type { AccountId } from '@synod/ledger';
import type { LedgerCluster } from '@synod/lab';
import { counted } from '@synod/kernel/internal/narrator';
import type { Player } from '../play/player.js';
import type { OneAtATime } from './one-at-a-time.js';
import { doesNotAnswer, hasCrashed, startedElsewhere } from './said.js';
import type { ServerPreview } from './server-commands.js';

export interface LedgerPreviewOptions {
  readonly cluster: LedgerCluster;
  readonly player: Player | undefined;
  readonly hasProcesses: boolean;
  /** Held by commands that change links or move money. */
  readonly turns: OneAtATime;
  /** Held while the commands after a set run. */
  readonly fileCommands: OneAtATime;
}

/** One-line previews of the ledger commands. Each throws `SynodError` if the command would be refused. */
export class LedgerPreview implements ServerPreview {
  readonly #cluster: LedgerCluster;
  readonly #player: Player | undefined;
  readonly #hasProcesses: boolean;
  readonly #turns: OneAtATime;
  readonly #fileCommands: OneAtATime;

  constructor({ cluster, player, hasProcesses, turns, fileCommands }: LedgerPreviewOptions) {
    this.#cluster = cluster;
    this.#player = player;
    this.#hasProcesses = hasProcesses;
    this.#turns = turns;
    this.#fileCommands = fileCommands;
  }

  balances(accounts: readonly AccountId[]): string {
    const homes = [...new Set(accounts.map((account) => this.#cluster.homes.get(account)!))];
    const what = accounts.length === 1 ? `the spendable balance of ${accounts[0]}` : 'all spendable balances';
    return `shows ${what} as ${homes.join(', ')} ${homes.length === 1 ? 'knows it' : 'know them'}${this.#absent(homes)}`;
  }

  logs(servers: readonly NodeId[]): string {
    return `shows the local log of ${servers.join(', ')} and pending transfers${this.#absent(servers)}`;
  }

  blocks(servers: readonly NodeId[]): string {
    return `shows the committed blocks of ${servers.join(', ')}${this.#absent(servers)}`;
  }

  balanceMap(target: string): string {
    const { servers } = this.#cluster;
    if (target === 'all') return `shows every account as each server knows it${this.#absent(servers)}`;
    if (!target.startsWith('account:')) return `shows every account as ${target} knows it${this.#absent([target])}`;
    return `shows account ${target.slice('account:'.length)} on every server, and the aggregate${this.#absent(servers)}`;
  }

  nextIteration(): string {
    if (!this.#player) throw noFile(this.#hasProcesses);
    this.#fileCommands.require('NextIteration');
    this.#turns.require('NextIteration');
    const { next, begun, total, fileName } = this.#player;
    if (!next) return 'no sets left to play';
    const transfers = counted(next.transfers.length, 'transfer');
    const live = next.live.length > 0 ? `live ${next.live.join(' ')}` : 'no live servers';
    const set = `set ${begun + 1} of ${total}`;
    const absent = this.#absent(next.live);
    if (fileName === undefined) return `plays ${set}: ${transfers}, ${live}${absent}`;
    // With the name, 80 columns may cut the end off, so the warning comes before the list of servers.
    return `plays ${set} from ${fileName}: ${transfers}${absent === '' ? ',' : `${absent};`} ${live}`;
  }

  crash(server: NodeId): string {
    if (!this.#hasProcesses) throw startedElsewhere(server, 'kill');
    this.requireRunning(server);
    const { running } = this.#turns;
    const left = this.#cluster.running().length - 1;
    const majority =
      left < this.#cluster.majority ? `: ${left} of ${this.#cluster.servers.length} are left, no majority` : '';
    return `kills the process of ${server} (SIGKILL)${running === undefined ? '' : `, while ${running}`}${majority}`;
  }

  restart(server: NodeId): string {
    if (!this.#hasProcesses) throw startedElsewhere(server, 'start');
    if (this.#cluster.isRunning(server)) throw new SynodError('invalid_argument', `${server} is already running`);
    const links = this.#cluster.isLinked(server) ? '' : ', without links: it is not live in this set';
    return `restarts ${server} from its data${links}`;
  }

  disconnect(server: NodeId): string {
    this.requireRunning(server);
    this.#turns.require('Disconnect');
    if (!this.#cluster.isLinked(server)) return `${server} has no links: nothing changes`;
    const others = this.#cluster.servers.filter((other) => other !== server);
    return `cuts the links of ${server} to ${others.join(', ')} until Connect ${server}${this.#player ? ' or the next set' : ''}`;
  }

  connect(server: NodeId): string {
    this.requireRunning(server);
    this.#turns.require('Connect');
    const others = this.#cluster.running().filter((other) => other !== server && this.#cluster.isLinked(other));
    return others.length > 0
      ? `links ${server} to ${others.join(', ')}`
      : `enables the links of ${server}; no other server is connected`;
  }

  /** A note on those of `servers` that are not running; empty if all are. */
  #absent(servers: readonly NodeId[]): string {
    const absent = servers.filter((server) => !this.#cluster.isRunning(server));
    if (absent.length === 0) return '';
    const how = this.#cluster.askOffline ? (absent.length === 1 ? 'has crashed' : 'have crashed') : 'not responding';
    return `; ${absent.join(', ')} ${how}`;
  }

  /** Throws `SynodError` `unavailable`. */
  requireRunning(server: NodeId): void {
    if (this.#cluster.isRunning(server)) return;
    throw this.#hasProcesses ? hasCrashed(server) : doesNotAnswer(server);
  }
}

/** The error for a missing transaction file. `hasProcesses`: the servers were started here. */
export function noFile(hasProcesses: boolean): SynodError {
  const command = hasProcesses ? 'synod up' : 'synod tui --connect …';
  return new SynodError('unavailable', `no transaction file to play; pass one, as in ${command} FILE`);
}

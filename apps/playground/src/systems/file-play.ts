import { SynodError } from '@synod/kernel';
import { showTransfer, type LedgerProtocol, type Transfer } from '@synod/ledger';
import type { FileCommand, TransactionSet } from '@synod/ledger/file';
import { SetPlay, type PlayedTransfer } from '@synod/ledger/internal/set-play';
import type { SetView } from '../run/records.js';
import { refusal, type Setup } from '../run/script.js';
import type { Host } from '../run/system.js';
import type { SimulatedLedger } from './simulated-ledger.js';
import { readSets } from './transaction-file.js';

/** Plays a transaction file set by set, each with the commands that follow it. */
export class FilePlay {
  /** Replaced when it changes, because frames keep the earlier ones. */
  view: readonly SetView[];
  readonly #host: Host<LedgerProtocol>;
  readonly #ledger: SimulatedLedger;
  readonly #sets: readonly TransactionSet[];
  /** The transfers that an attempt at their set has decided, by id. */
  readonly #decided = new Map<string, PlayedTransfer>();
  /** The ids of the transfers that have left their queue. That may be known before their answer `pending` is. */
  readonly #left = new Set<string>();

  constructor(host: Host<LedgerProtocol>, ledger: SimulatedLedger, file: NonNullable<Setup['file']>) {
    this.#host = host;
    this.#ledger = ledger;
    const { sets, notes = [] } = readSets(file, host.servers.length);
    this.#sets = sets;
    this.view = sets.map(({ set, live, transfers }, index) => ({
      name: set,
      live,
      state: 'ahead',
      transfers: transfers.map((transfer) => ({
        id: transfer.id,
        text: showTransfer(transfer),
        status: '',
        reason: '',
      })),
      notes: index === 0 ? notes : [],
    }));
  }

  /** Begins the next set. One that has stopped early is played again, and its transfers are not executed twice. */
  playNext(): void {
    const index = this.view.findIndex(({ state }) => state !== 'played');
    const set = this.view[index];
    if (!set) throw refusal('All sets have been played.');
    if (set.state === 'playing') throw refusal(`Set ${set.name} is still being played.`);
    this.#update(index, { state: 'playing', notes: set.state === 'stopped' ? [] : set.notes });
    this.#host.note(`set ${set.name}`);
    this.#host.tasks.begin(this.#play(index));
  }

  /** A pending transfer was executed or withdrawn. */
  leftQueue({ id }: Transfer, status: 'consensus' | 'rejected', reason: string): void {
    this.#left.add(id);
    this.#show(id, status, reason);
  }

  async #play(index: number): Promise<void> {
    const set = this.#sets[index]!;
    const observer = { decided: (played: PlayedTransfer) => this.#record(played) };
    const options = { short: 'queue', concurrent: false, prefix: '', observer, earlier: this.#decided } as const;
    try {
      await new SetPlay(this.#ledger, set, options).play();
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.#update(index, { state: 'stopped', notes: [`The set stopped early: ${error.message}.`] });
      return this.#host.note(`set ${set.set} stops`);
    }
    for (const command of set.commands) {
      const note = await this.#runCommand(command);
      this.#update(index, { notes: [...this.view[index]!.notes, note] });
    }
    this.#update(index, { state: 'played' });
    this.#host.note(`set ${set.set} ends`);
  }

  /** Returns a line on what came of it. A command that fails does not stop the file. */
  async #runCommand({ name, args }: FileCommand): Promise<string> {
    const written = [name, ...args].join(' ');
    const [first = '', second = ''] = args;
    const { faults, servers } = this.#host;
    try {
      switch (name) {
        case 'CrashServer':
        case 'RestartServer':
          faults.apply({ type: name === 'CrashServer' ? 'crash' : 'restart', server: first });
          await this.#ledger.settle(servers);
          break;
        case 'Disconnect':
        case 'Connect':
          faults.requireUp(first);
          await this.#ledger.setConnected(first, name === 'Connect');
          break;
        case 'OpenAccount':
          await this.#ledger.openAccount(first, second);
          break;
        default:
          return `${written}: left out, because it only prints`;
      }
      return `${written}: done`;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      return `${written}: ${error.message}`;
    }
  }

  #record(played: PlayedTransfer): void {
    const { transfer, fate, reason } = played;
    if (fate !== 'skipped') this.#decided.set(transfer.id, played);
    if (!this.#left.has(transfer.id)) this.#show(transfer.id, fate, reason);
  }

  /** Does nothing for a transfer that is not from the file. */
  #show(id: string, status: string, reason: string): void {
    const index = this.view.findIndex(({ transfers }) => transfers.some((row) => row.id === id));
    const transfers = this.view[index]?.transfers.map((row) => (row.id === id ? { ...row, status, reason } : row));
    if (transfers) this.#update(index, { transfers });
  }

  #update(index: number, changes: Partial<SetView>): void {
    this.view = this.view.with(index, { ...this.view[index]!, ...changes });
  }
}

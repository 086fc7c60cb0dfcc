import { hash } from 'node:crypto';
import type { Machine, NodeId, Random } from '@synod/kernel';
import { LedgerAudit, ledgerMachine, showTransfer, transferKey } from '@synod/ledger';
import type { Account, LedgerProtocol, LedgerResult, Transfer, TransferCommand, TransferOutcome } from '@synod/ledger';
import type { LedgerBlock } from '@synod/ledger';
import type { LedgerTimers } from '@synod/ledger/internal/timers';
import { showBallot } from '@synod/paxos';
import { PaxosNarrator } from '@synod/paxos/internal/narrator';
import type { Flight } from '@synod/simulator';
import type { EndCall } from '../run/clients.js';
import type { DiskView, SetView, Timer } from '../run/records.js';
import { unwrittenPromises } from '../run/rules.js';
import { refusal, type Request } from '../run/script.js';
import type { Host, Process, System } from '../run/system.js';
import { describeBlock, readBankDisk, viewOfBankDisk, type BankDisk } from './bank-disk.js';
import { FilePlay } from './file-play.js';
import { SimulatedLedger } from './simulated-ledger.js';

const checks = {
  chains: 'All chains agree, and no block makes money or overdraws',
  once: 'No transfer is executed twice, or after a refusal',
  kept: 'Executed transfers survive, and all balances add up',
};

/** The bank: one account of 100 on each server, judged by the simulator's audit. */
export class Bank implements System<LedgerProtocol> {
  readonly #host: Host<LedgerProtocol>;
  readonly #configured: readonly Account[];
  readonly #audit: LedgerAudit;
  readonly #disks = new Map<NodeId, BankDisk>();
  readonly #ledger: SimulatedLedger;
  readonly #file: FilePlay | undefined;
  /** The transfers whose clients were told that they are pending. */
  readonly #pending = new Map<string, { readonly transfer: Transfer; readonly home: NodeId; readonly end: EndCall }>();
  #transfers = 0;

  constructor(host: Host<LedgerProtocol>) {
    this.#host = host;
    this.#configured = host.servers.map((id) => ({ id, home: id, initial: 100n }));
    this.#audit = new LedgerAudit(this.#configured);
    this.#ledger = new SimulatedLedger(host, {
      heightOf: (server) => this.#disks.get(server)!.height,
      transfer: (home, command, done) => this.#transfer(home, command, done),
    });
    this.#file = host.setup.file && new FilePlay(host, this.#ledger, host.setup.file);
    host.checks.declare(Object.values(checks));
  }

  get sets(): readonly SetView[] | undefined {
    return this.#file?.view;
  }

  get accounts(): readonly string[] {
    return [...this.#ledger.homes.keys()];
  }

  start(server: NodeId, random: Random): Process<LedgerProtocol> {
    const members = this.#host.servers;
    this.#ledger.started(server);
    const definition = ledgerMachine({
      self: server,
      members,
      accounts: this.#configured,
      genesis: hash('sha256', members.join()),
      random,
      // A file decides when a queue is tried again, as in `synod run`.
      queueRounds: this.#file ? 'on-request' : 'automatic',
    });
    let unwrittenPromise: string | undefined;
    return {
      definition,
      narrator: new PaxosNarrator(server, members, showTransfer),
      timerOf,
      observer: {
        stepped: (input, output) => {
          const ballot = unwrittenPromises.get(output);
          if (ballot) unwrittenPromise = showBallot(ballot);
          this.#ledger.stepped(server, input);
        },
      },
      unwrittenPromise: () => unwrittenPromise,
    };
  }

  isHeartbeat({ message: { type } }: Flight<LedgerProtocol['message']>): boolean {
    return type === 'status' || type === 'introduce' || type === 'acquainted';
  }

  inspect(server: NodeId): DiskView {
    const audit = this.#audit;
    const auditedHeight = this.#disks.get(server)?.height ?? 0;
    const disk = readBankDisk(this.#host.simulation.durable(server), this.#configured);
    this.#disks.set(server, disk);
    this.#check(checks.chains, server, () => {
      for (const block of disk.chain.slice(auditedHeight)) {
        this.#checkNoFork(server, block);
        audit.committed(server, block);
      }
    });
    this.#check(checks.once, server, () => {
      for (const entry of disk.log) audit.logged(entry);
    });
    this.#check(checks.kept, server, () => audit.ended(new Map([[server, disk]])));
    this.#reviewPending(server, disk);
    return viewOfBankDisk(server, disk);
  }

  request(request: Request): void {
    if (request.type === 'play-set' && this.#file) return this.#file.playNext();
    if (request.type === 'withdraw') return this.#withdraw(request.account, request.id);
    if (request.type !== 'transfer') throw refusal(`The bank cannot do that here: ${request.type}.`);
    const { from, to } = request;
    const home = this.#runningHomeOf(from);
    const digits = request.amount.trim();
    if (!/^\d+$/.test(digits)) throw refusal('The amount must be a whole number, such as 45.');
    const transfer = { id: `t${++this.#transfers}`, from, to, amount: BigInt(digits) };
    this.#transfer(
      home,
      { type: 'transfer', transfer, short: 'queue', durability: 'local', gather: undefined },
      () => {},
    );
  }

  /** The audit finds a fork too, but does not name the two blocks. */
  #checkNoFork(server: NodeId, block: LedgerBlock): void {
    const known = this.#audit.chain[block.height - 1];
    if (!known || known.hash === block.hash) return;
    const blocks = `${describeBlock(block)}, instead of ${describeBlock(known)}`;
    throw new Error(`${server} has a different block ${block.height}: ${blocks}`);
  }

  #runningHomeOf(account: string): NodeId {
    const home = this.#ledger.homes.get(account);
    if (home === undefined) throw refusal(`There is no account ${account}.`);
    this.#host.faults.requireUp(home);
    return home;
  }

  #withdraw(account: string, id: string): void {
    const home = this.#runningHomeOf(account);
    const transfer = this.#disks.get(home)!.pending.find((each) => each.from === account && each.id === id);
    if (!transfer) throw refusal('That transfer is not pending.');
    const end = this.#host.clients.begin(home, `withdraw ${showTransfer(transfer)}`);
    this.#host.simulation.invoke(home, { type: 'withdraw', account, id }, (result) => {
      if (result.type === 'error') return end('refused', 'refused', `refused: ${result.error.message}`);
      const isWithdrawn = result.type === 'outcome' && result.outcome.status === 'rejected';
      if (!isWithdrawn) return end('refused', 'too late', 'too late: it was paid');
      this.#withdrawn(home, transfer);
      end('done', 'withdrawn', 'withdrawn');
    });
  }

  #withdrawn(home: NodeId, transfer: Transfer): void {
    this.#check(checks.once, home, () => this.#audit.refused(transfer));
    this.#pending.get(transferKey(transfer))?.end('refused', 'not paid', 'not paid, because it was withdrawn');
    this.#pending.delete(transferKey(transfer));
    this.#file?.leftQueue(transfer, 'rejected', 'withdrawn');
  }

  #transfer(home: NodeId, command: TransferCommand, done: (result: LedgerResult) => void): void {
    const { transfer } = command;
    const end = this.#host.clients.begin(home, showTransfer(transfer));
    this.#host.simulation.invoke(home, command, (result) => {
      if (result.type === 'outcome') this.#answered(home, transfer, result.outcome, end);
      if (result.type === 'error') end('refused', 'refused', `refused: ${result.error.message}`);
      done(result);
    });
  }

  #answered(home: NodeId, transfer: Transfer, { status, sequence, reason }: TransferOutcome, end: EndCall): void {
    switch (status) {
      case 'local':
      case 'consensus':
        this.#check(checks.once, home, () => this.#audit.acknowledged({ owner: home, sequence, value: transfer }));
        return end('done', 'paid', status === 'local' ? 'paid without a round' : 'paid after a round');
      case 'pending':
        this.#pending.set(transferKey(transfer), { transfer, home, end });
        return end('pending', 'pending', `pending: ${reason}`);
      case 'rejected':
        this.#check(checks.once, home, () => this.#audit.refused(transfer));
        return end('refused', 'rejected', `rejected: ${reason}`);
    }
  }

  /** A transfer leaves the queue and enters the local log in one write. */
  #reviewPending(server: NodeId, { log }: BankDisk): void {
    for (const { value } of log) {
      const waiting = this.#pending.get(transferKey(value));
      if (waiting?.home !== server) continue;
      this.#pending.delete(transferKey(value));
      waiting.end('done', 'paid', 'paid after waiting for money');
      this.#file?.leftQueue(waiting.transfer, 'consensus', '');
    }
  }

  #check(name: string, server: NodeId, feedAudit: () => void): void {
    this.#host.checks.evaluate(name, server, () => {
      feedAudit();
      const [problem] = this.#audit.problems;
      if (problem !== undefined) throw new Error(problem);
    });
  }
}

function timerOf(machine: Machine<LedgerProtocol>): Timer | undefined {
  const {
    roundTimeoutAt = Infinity,
    queueRetryAt = Infinity,
    wakeAt = Infinity,
  } = machine as typeof machine & LedgerTimers;
  if (roundTimeoutAt < queueRetryAt) return { purpose: 'timeout', dueAt: roundTimeoutAt };
  if (queueRetryAt < Infinity) return { purpose: 'retry', dueAt: queueRetryAt };
  return wakeAt < Infinity ? { purpose: 'heartbeat', dueAt: wakeAt } : undefined;
}

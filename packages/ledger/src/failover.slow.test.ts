// Waits grow while servers answer late. They must shrink again, whether or not the bank is busy afterwards.
import { describe, expect, test } from '@jest/globals';
import { nodesUpTo, Simulation } from '@synod/simulator';
import { ledgerMachine } from './machine.js';
import type { LedgerProtocol } from './protocol.js';

const members = nodesUpTo(3);
const balance = 1_000_000n;
const accounts = members.map((id) => ({ id, home: id, initial: balance }));
const fiveMinutesMs = 300_000;

class Bank {
  readonly simulation = new Simulation<LedgerProtocol>({
    seed: 1,
    nodes: members,
    network: { delayMs: [1, 2] },
    probe: { traceLimit: 10 },
    definition: (self, random) =>
      ledgerMachine({ self, members, accounts, genesis: '0'.repeat(64), random, partialBytesFrom: () => 0 }),
  });
  #transfers = 0;

  constructor() {
    this.simulation.start();
    this.run(2_000);
    this.commitMs('S1');
    this.run(500);
  }

  run(ms: number) {
    this.simulation.run({ for: ms });
  }

  transfer(from: string, durability: 'local' | 'committed', amount = 1n, done = () => {}) {
    const id = String(++this.#transfers).padStart(36, '0');
    const transfer = { id, from, to: from === 'S1' ? 'S2' : 'S1', amount };
    this.simulation.invoke(from, { type: 'transfer', transfer, short: 'reject', durability, gather: undefined }, done);
  }

  /** How long a committed transfer takes. */
  commitMs(from: string) {
    const beganAt = this.simulation.now;
    let isDone = false;
    this.transfer(from, 'committed', 1n, () => (isDone = true));
    this.simulation.runUntil(() => isDone, { within: 200_000 });
    return this.simulation.now - beganAt;
  }

  /** Makes the server's next promise large. */
  fillLog(server: string) {
    for (let count = 0; count < 3_000; count++) this.transfer(server, 'local');
    this.run(100);
  }

  pauseInRound(server: string) {
    this.transfer(server, 'committed');
    const hasBegun = () =>
      this.simulation.inFlight.some(
        ({ from, message }) => from === server && (message as LedgerProtocol['message']).type === 'prepare',
      );
    this.simulation.runUntil(hasBegun, { within: 100_000 });
    this.simulation.pause(server);
    this.run(20);
  }
}

const faults: Record<string, (bank: Bank) => void> = {
  'a proposer has paused while a long log was sent to it'(bank) {
    bank.fillLog('S2');
    bank.pauseInRound('S1');
    bank.commitMs('S2');
    bank.run(4_000);
  },
  'a member with a long log has paused'(bank) {
    bank.fillLog('S1');
    bank.simulation.pause('S1');
    bank.commitMs('S2');
    bank.run(4_000);
  },
  'a majority has paused during a round'(bank) {
    bank.simulation.pause('S1');
    bank.simulation.pause('S3');
    bank.transfer('S2', 'committed');
    bank.run(4_000);
  },
  'all servers have competed on links that took seconds'(bank) {
    bank.simulation.setWeather({ delayMs: [500, 2_000] });
    for (const server of members) bank.transfer(server, 'committed');
    bank.run(15_000);
  },
};

/** What each fifth second of the five minutes holds. */
const activities: Record<string, (bank: Bank) => void> = {
  'no transfers': () => {},
  'rounds that commit nothing': (bank) => bank.transfer('S3', 'local', 10n * balance),
};

const failovers: Record<string, (bank: Bank) => void> = {
  'a frozen member': (bank) => bank.simulation.pause('S1'),
  'a frozen proposer': (bank) => bank.pauseInRound('S3'),
};

describe.each(Object.entries(failovers))(
  '%s delays a transfer at most a fifth longer than in a new bank',
  (_, freeze) => {
    const failoverMs = (bank: Bank) => {
      freeze(bank);
      return bank.commitMs('S2');
    };

    describe.each(Object.entries(faults))('when %s', (_, inject) => {
      test.each(Object.entries(activities))('and five minutes with %s have passed', (_, act) => {
        const bank = new Bank();
        inject(bank);
        bank.simulation.calm();
        for (let passedMs = 0; passedMs < fiveMinutesMs; passedMs += 5_000) {
          act(bank);
          bank.run(5_000);
        }
        expect(failoverMs(bank)).toBeLessThanOrEqual(1.2 * failoverMs(new Bank()));
      });
    });
  },
);

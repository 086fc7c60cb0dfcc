// What becomes of homes that are short all the time, at the same time: one leads for all, and nobody waits for long.
import { describe, expect, test } from '@jest/globals';
import { SimulatedBank } from './simulation/simulated-bank.js';

/** A client of a home: when one transfer is answered, it asks for the next. */
interface Client {
  readonly home: string;
  /** Default: what nobody has. */
  readonly amount?: (n: number) => number;
  /** After how many ms it was told each time. */
  readonly told: number[];
}

function client(home: string, options: Pick<Client, 'amount'> = {}): Client {
  return { home, told: [], ...options };
}

function bankWith(clients: readonly Client[], delayMs = 1): SimulatedBank {
  const bank = new SimulatedBank({ network: { delayMs: [delayMs, delayMs * 1.1] }, replacements: ['S4'] });
  const { simulation } = bank;
  clients.forEach(({ home, amount = () => 400, told }, i) => {
    const to = home === 'S1' ? 'S2' : 'S1';
    const next = (): void => {
      const asked = simulation.now;
      const transfer = { id: `${i}-${told.length}`, from: home, to, amount: BigInt(amount(told.length)) };
      const command = {
        type: 'transfer',
        transfer,
        short: 'reject',
        durability: 'committed',
        gather: undefined,
      } as const;
      simulation.invoke(home, command, () => {
        told.push(simulation.now - asked);
        simulation.after(0.5, next);
      });
    };
    simulation.after(i * 0.4, next);
  });
  return bank;
}

const longest = (clients: readonly Client[]) => Math.max(...clients.flatMap(({ told }) => told));
const fewest = (clients: readonly Client[]) => Math.min(...clients.map(({ told }) => told.length));
const oftenShort = (n: number) => 1 + ((n * 37) % 150);

test.each([
  ['money that nobody has, and nothing to gather', 1, undefined, 40],
  ['money that is often short', 1, oftenShort, 60],
  ['the same, and a message takes 120 ms', 120, oftenShort, 2500],
])('five homes ask for %s: all are answered soon', (_what, delayMs, amount, atMostMs) => {
  const clients = ['S1', 'S2', 'S3', 'S4', 'S5'].map((home) => client(home, { amount }));
  bankWith(clients, delayMs).simulation.run({ for: 5000 });
  expect(longest(clients)).toBeLessThan(atMostMs);
  const most = Math.max(...clients.map(({ told }) => told.length));
  expect(most).toBeLessThan(3 * fewest(clients)); // the home that leads hears itself at once
});

test.each([
  ['lead', ['S1', 'S4', 'S4']],
  ['are served', ['S1', 'S2', 'S3', 'S4']],
])('the link between two homes that %s is broken: nobody waits for what it does not hear', (_how, homes) => {
  const clients = homes.map((home, i) => client(home, { amount: i % 2 === 0 ? undefined : oftenShort }));
  const { simulation } = bankWith(clients);
  simulation.cut('S1', 'S4');
  simulation.cut('S4', 'S1');
  simulation.run({ for: 5000 });
  expect(longest(clients)).toBeLessThan(600);
  expect(fewest(clients)).toBeGreaterThan(100);
});

test('the server that leads for all crashes: the others go on as soon as their links to it are down', () => {
  const clients = ['S1', 'S2', 'S3', 'S4', 'S5'].map((home) => client(home));
  const { simulation } = bankWith(clients);
  simulation.run({ for: 500 });
  const leader = clients.toSorted((a, b) => b.told.length - a.told.length)[0]!; // it hears itself at once
  simulation.crash(leader.home);
  simulation.run({ for: 2000 });
  expect(longest(clients)).toBeLessThan(100);
});

describe('who needs a round of its own gets it, though another leads for all without a pause', () => {
  test('a server hangs, which each home must find out by itself', () => {
    const clients = ['S1', 'S2', 'S3'].map((home) => client(home));
    const { simulation } = bankWith(clients);
    simulation.pause('S5');
    simulation.run({ for: 10_000 });
    expect(fewest(clients)).toBeGreaterThan(200);
  });

  test('a server is replaced', () => {
    const clients = ['S3', 'S3', 'S3'].map((home) => client(home));
    const bank = bankWith(clients);
    let isDone = false;
    bank.simulation.run({ for: 500 });
    bank.replace('S4', { cutOff: false, rebootMs: 100 }, () => (isDone = true));
    bank.simulation.runUntil(() => isDone, { within: 5000, goal: 'the replacement' });
  });

  test('money lies in a log that the leader does not reach', () => {
    const clients = ['S1', 'S1', 'S1'].map((home) => client(home));
    const bank = bankWith(clients);
    const { simulation } = bank;
    simulation.cut('S1', 'S4');
    simulation.cut('S4', 'S1');
    const transfer = { id: 'gift', from: 'S4', to: 'S2', amount: 100n };
    bank.ask('S4', { type: 'transfer', transfer, short: 'reject', durability: 'local', gather: undefined }, 'outcome');
    simulation.run({ for: 1000 });
    const spend = { id: 'all', from: 'S2', to: 'S3', amount: 200n };
    const command = {
      type: 'transfer',
      transfer: spend,
      short: 'reject',
      durability: 'local',
      gather: undefined,
    } as const;
    expect(bank.ask('S2', command, 'outcome', 3000)).toMatchObject({ outcome: { status: 'consensus' } });
  });
});

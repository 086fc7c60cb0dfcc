import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import type { Movement } from '@synod/ledger';
import type { StatementOptions } from '../options.js';
import { followStatement } from './follow-statement.js';
import type { Page, PageRequest } from './statement.js';

/** The home of one account. Each time that the statement waits, the next step of a script runs. */
class Home {
  movements: Movement[] = [];
  state: 'up' | 'down' | 'cut off' = 'up';
  readonly warnings: string[] = [];

  constructor(count: number) {
    this.receive(count);
  }

  receive(count: number, name = 'p'): void {
    for (let i = 0; i < count; i++) {
      const number = this.movements.length + 1;
      const payment = { id: `${name}${number}`, other: 'S2', amount: 1n };
      this.movements.push({ ...payment, number, height: number, time: number, balance: BigInt(number) });
    }
  }

  /** The numbers of the movements that arrive until the script ends. */
  async follow(options: StatementOptions, ...script: (() => unknown)[]): Promise<number[]> {
    const end = new Error('the script has ended');
    const source = {
      fetchPage: async (request: PageRequest) => this.#page(request),
      async wait() {
        if (script.length === 0) throw end;
        script.shift()!();
      },
    };
    const onWarning = ({ message }: { message: string }) => this.warnings.push(message);
    const numbers: number[] = [];
    try {
      for await (const { number } of followStatement('ann', { ...options, onWarning }, source)) numbers.push(number);
    } catch (error) {
      if (error !== end) throw error;
    }
    return numbers;
  }

  #page({ after, last = Infinity, since = 0, limit, isLaterPage, requireMajority }: PageRequest): Page {
    if (this.state === 'down') throw new SynodError('unavailable', 'S1 is down');
    if (this.state === 'cut off' && requireMajority) throw new SynodError('no_quorum', 'no majority');
    const selected = this.movements.filter(({ number, time }) => number > after && time! >= since).slice(-last);
    const confirmed = !isLaterPage && this.state === 'up';
    return { movements: selected.slice(0, limit), more: selected.length > limit, confirmed };
  }
}

const quiet = Array.from({ length: 50 }, () => () => {});

test('each movement arrives once and in order, across pages and outages, with one warning for each outage', async () => {
  const home = new Home(2500);
  home.state = 'down';
  const become = (state: Home['state']) => () => (home.state = state);
  const outage = [become('down'), () => home.receive(1001), ...quiet, become('up')];
  const numbers = await home.follow({}, become('up'), ...outage, () => home.receive(1));
  expect(numbers).toEqual(home.movements.map(({ number }) => number));
  expect(home.warnings).toEqual([expect.stringContaining('S1 is down'), expect.stringContaining('S1 is down')]);
});

test.each([
  [{ after: 3 }, [4, 5, 6]],
  [{ last: 1 }, [3, 4, 5, 6]],
  [{ since: 5 }, [5, 6]],
  [{ since: 6, after: 1 }, [6]],
  [{ limit: 4 }, [1, 2, 3, 4]],
])('of three old and three new movements, %j selects %j', async (options, numbers) => {
  const home = new Home(3);
  expect(await home.follow(options, () => home.receive(3), ...quiet)).toEqual(numbers);
  expect(home.warnings).toEqual([]);
});

test('a home that is cut off later causes one warning, or a failure with requireMajority', async () => {
  const home = new Home(1);
  const cutOff = () => (home.state = 'cut off');
  await home.follow({}, cutOff, ...quiet);
  expect(home.warnings).toEqual([expect.stringContaining('no majority confirmed')]);
  home.state = 'up';
  await expect(home.follow({ requireMajority: true }, cutOff, ...quiet)).rejects.toMatchObject({ code: 'no_quorum' });
});

test.each([
  [0, 'has no movement 5'],
  [9, 'now has another movement 5'],
])('a restore that is followed by %i new movements ends the statement', async (count, finding) => {
  const home = new Home(5);
  const restore = () => {
    home.movements.length = 3;
    home.receive(count, 'new');
  };
  await expect(home.follow({}, restore, ...quiet)).rejects.toThrow(finding);
});

test('a cursor past the end fails, instead of skipping the movements up to it', async () => {
  await expect(new Home(5).follow({ after: 6 }, ...quiet)).rejects.toThrow('has no movement 6');
});

test('a home that is only behind is waited for', async () => {
  const home = new Home(1);
  home.state = 'cut off';
  expect(await home.follow({ after: 3 }, ...quiet, () => home.receive(3))).toEqual([4]);
});

test.each([{ until: 5 }, { onSummary() {} }])('%p is refused', async (options) => {
  await expect(new Home(1).follow(options)).rejects.toMatchObject({ code: 'invalid_argument' });
});

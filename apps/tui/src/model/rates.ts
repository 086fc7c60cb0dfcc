/** How many seconds are kept. */
const remembered = 120;

/** A server's throughput, second by second. */
export interface Rates {
  /** Unix time of the newest one, seconds. */
  readonly second: number;
  /** Per second, oldest first. */
  readonly values: readonly number[];
}

export const noRates: Rates = { second: 0, values: [] };

/** Adds the current rate. Seconds without a report repeat the last rate, because a server reports every change. */
export function addRate({ second, values }: Rates, timeMs: number, rate: number): Rates {
  const now = Math.floor(timeMs / 1000);
  if (values.length > 0 && now <= second) return { second, values: values.with(-1, rate) };
  const silent = values.length === 0 ? 0 : Math.min(now - second - 1, remembered);
  const between = Array.from({ length: silent }, () => values.at(-1)!);
  return { second: now, values: [...values, ...between, rate].slice(-remembered) };
}

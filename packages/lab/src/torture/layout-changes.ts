import { SynodError, type Random } from '@synod/kernel';
import type { KeyPattern } from '@synod/register';
import { drawFrom, seededRandom } from '@synod/simulator';
import type { RegisterConfig } from '@synod/tokens';
import { applyLayout, type ApplyOrder } from '@synod/transport/internal/apply-layout';
import { drawOne } from '../nemesis/draw-fault.js';
import { pause } from '../record/pause.js';
import type { TortureOptions } from './report.js';

/** So short that faults leave some changes unfinished, for the servers or the next command. */
const shortMs = 3_000;
const longMs = 120_000;

/** Gives the registers other writers and readers every few seconds. */
export class LayoutChanges {
  /** The number of the latest layout that a command has seen in force. */
  count = 0;
  /** Whether `run` has completed a change. The one of `restore` comes after the clients have stopped. */
  hasChangedUnderLoad = false;
  readonly #config: RegisterConfig;
  readonly #options: TortureOptions;
  readonly #random: Random;

  constructor(config: RegisterConfig, options: TortureOptions) {
    this.#config = config;
    this.#options = options;
    this.#random = seededRandom(options.seed, 'layouts');
  }

  async run(signal: AbortSignal): Promise<void> {
    let timeoutMs = shortMs;
    while (!signal.aborted) {
      // The first pattern stays, so that all nodes share a set, as the faults of disks expect.
      const registers = this.#config.registers.map((pattern, i) => (i === 0 ? pattern : this.#moved(pattern)));
      const allowsMissing = this.#random() < 0.5;
      await this.#apply({ ...this.#config, registers }, { timeoutMs, allowsMissing, signal }).catch(ignoreUnfinished);
      this.hasChangedUnderLoad = this.count > 0;
      // On a busy machine a server takes longer than `shortMs` to restart, so that every short attempt may fail.
      timeoutMs = this.hasChangedUnderLoad ? shortMs : Math.min(2 * timeoutMs, longMs);
      await pause(drawFrom(this.#random, [1_000, 6_000]), signal);
    }
  }

  /** Returns to the first configuration. An unfinished command may still win once against it. */
  restore(): Promise<void> {
    const apply = (): Promise<void> => this.#apply(this.#config, { timeoutMs: longMs });
    return apply().catch(ignoreUnfinished).then(apply);
  }

  #moved(pattern: KeyPattern): KeyPattern {
    const leaver = this.#random() < 0.5 ? drawOne(this.#random, pattern.replicas) : undefined;
    const replicas = pattern.replicas.filter((node) => node !== leaver);
    return { ...pattern, replicas, writer: drawOne(this.#random, [...replicas, 'any']) };
  }

  async #apply(
    config: RegisterConfig,
    order: Pick<ApplyOrder, 'timeoutMs' | 'allowsMissing' | 'signal'>,
  ): Promise<void> {
    const ask = config.servers.map(({ address }) => address);
    const { layout: number } = await applyLayout({ ...order, config, ask, confirm: async () => true });
    if (number > this.count) this.#options.log(`layout ${(this.count = number)}`);
  }
}

/** Ignores the error of a command that a fault, another command or the end of the run has stopped. */
function ignoreUnfinished(error: unknown): void {
  const codes = ['no_quorum', 'unavailable', 'refused', 'cancelled'];
  if (!(error instanceof SynodError && codes.includes(error.code))) throw error;
}

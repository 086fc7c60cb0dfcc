import { SynodError, type Random } from '@synod/kernel';
import type { KeyPattern } from '@synod/register';
import { drawFrom, seededRandom } from '@synod/simulator';
import type { RegisterConfig } from '@synod/tokens';
import { applyLayout } from '@synod/transport/internal/apply-layout';
import { drawOne } from '../nemesis/draw-fault.js';
import { pause } from '../record/pause.js';
import type { TortureOptions } from './report.js';

/** So short that faults leave some changes unfinished, for the servers or the next command. */
const timeoutMs = 3_000;
const restoreMs = 120_000;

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
    while (!signal.aborted) {
      // The first pattern stays, so that all nodes share a set, as the faults of disks expect.
      const registers = this.#config.registers.map((pattern, i) => (i === 0 ? pattern : this.#moved(pattern)));
      const allowsMissing = this.#random() < 0.5;
      await this.#apply({ ...this.#config, registers }, timeoutMs, allowsMissing).catch(ignoreOutage);
      this.hasChangedUnderLoad = this.count > 0;
      await pause(drawFrom(this.#random, [1_000, 6_000]), signal);
    }
  }

  /** Returns to the first configuration. An unfinished command may still win once against it. */
  restore(): Promise<void> {
    const apply = (): Promise<void> => this.#apply(this.#config, restoreMs);
    return apply().catch(ignoreOutage).then(apply);
  }

  #moved(pattern: KeyPattern): KeyPattern {
    const leaver = this.#random() < 0.5 ? drawOne(this.#random, pattern.replicas) : undefined;
    const replicas = pattern.replicas.filter((node) => node !== leaver);
    return { ...pattern, replicas, writer: drawOne(this.#random, [...replicas, 'any']) };
  }

  async #apply(config: RegisterConfig, timeoutMs: number, allowsMissing = false): Promise<void> {
    const ask = config.servers.map(({ address }) => address);
    const { layout: number } = await applyLayout({ config, ask, timeoutMs, allowsMissing, confirm: async () => true });
    if (number > this.count) this.#options.log(`layout ${(this.count = number)}`);
  }
}

function ignoreOutage(error: unknown): void {
  if (!(error instanceof SynodError && ['no_quorum', 'unavailable', 'refused'].includes(error.code))) throw error;
}

import { SynodError, type NodeId } from '@synod/kernel';
import type { History } from '@synod/linearizability';
import { isLaterTag, tagOf, type Tag } from '@synod/register';
import { Repair, type RepairReport } from '@synod/transport/internal/repair-registers';
import type { LocalRegisters } from '../local/local-registers.js';
import { pause } from '../record/pause.js';

/** So short that faults leave many repairs unfinished. */
const timeoutMs = 1_000;
const lastTimeoutMs = 60_000;
const pauseMs = 500;

/** Repairs the registers again and again beside the faults. After a last repair, each disk alone must hold every write. */
export class Repairs {
  readonly #local: LocalRegisters;
  readonly #log: (line: string) => void;
  #lastReport: RepairReport | undefined;
  /** What each server holds durably after the last repair. */
  readonly #tags = new Map<NodeId, Map<string, Tag>>();

  constructor(local: LocalRegisters, log: (line: string) => void) {
    this.#local = local;
    this.#log = log;
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#repair({ timeoutMs, signal }).catch(ignoreOutage);
      await pause(pauseMs, signal);
    }
  }

  /** Must come before the last reads, which would hide what it has missed. */
  async finish(): Promise<void> {
    const { servers, client } = this.#local;
    this.#lastReport = await this.#repair({ timeoutMs: lastTimeoutMs });
    for (const server of servers) {
      const tags = new Map<string, Tag>();
      for await (const { key, cell } of client.registers.cells(server)) tags.set(key, tagOf(cell));
      this.#tags.set(server, tags);
    }
  }

  /** All servers are replicas of all keys at the end. */
  problemsIn(history: History): string[] {
    if (!this.#lastReport?.isUpToDate) return [`the last repair did not succeed: ${JSON.stringify(this.#lastReport)}`];
    const acknowledged = history.filter(({ outcome }) => outcome === 'ok');
    return [...this.#tags].flatMap(([server, tags]) => {
      const missing = acknowledged.find(
        ({ key, tag }) => tag && isLaterTag([Number(tag[0]), String(tag[1])], tags.get(key)),
      );
      return missing
        ? `after the last repair, ${server} lacks the value ${missing.tag?.join('@')} of ${missing.key}`
        : [];
    });
  }

  async #repair(limits: { readonly timeoutMs: number; readonly signal?: AbortSignal }): Promise<RepairReport> {
    const { config, client } = this.#local;
    const layout = await client.registers.layout(undefined, limits);
    const report = await new Repair({ cluster: config.id, layout, isCheck: false, ...limits }).run();
    for (const { id, repaired } of report.servers) {
      if (repaired > 0) this.#log(`repaired ${repaired} at ${id}`);
    }
    return report;
  }
}

function ignoreOutage(error: unknown): void {
  if (!(error instanceof SynodError && ['unavailable', 'deadline', 'cancelled'].includes(error.code))) throw error;
}

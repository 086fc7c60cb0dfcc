import type { DiskImage } from './disk-image.js';
import type { DiskStart, Fault } from './fault.js';
import type { SimulationControls } from './simulation.js';

type SwappedDisk = Extract<Fault, { kind: 'swapped-disk' }>;

/** Carries out one `swapped-disk` fault: starts a node on one wrong disk after another, and then on its own again. */
export class DiskSwap {
  readonly #simulation: SimulationControls;
  readonly #fault: SwappedDisk;
  readonly #allows: () => boolean;
  readonly #backups = new Map<DiskStart, DiskImage>();
  #ended = false;

  /** Schedules the backups. `inMs`: when the fault begins. `allows` is asked before each start, with its disk mounted. */
  constructor(simulation: SimulationControls, fault: SwappedDisk, inMs: number, allows: () => boolean) {
    this.#simulation = simulation;
    this.#fault = fault;
    this.#allows = allows;
    for (const [i, start] of fault.starts.entries()) {
      if (start.disk !== 'backup') continue;
      simulation.after(Math.max(0, inMs + this.#offsetMs(i) - start.ageMs), () => {
        const disk = simulation.disk(fault.node);
        if (!disk.cut && !disk.damaged) this.#backups.set(start, { ...disk.image(), cut: true });
      });
    }
  }

  begin(): void {
    for (const [i, start] of this.#fault.starts.entries()) {
      this.#simulation.after(this.#offsetMs(i), () => {
        if (!this.#ended) this.#start(start);
      });
    }
  }

  end(): void {
    this.#ended = true;
    const { node } = this.#fault;
    const disk = this.#simulation.disk(node);
    if (!disk.swapped) return;
    if (this.#simulation.isUp(node)) this.#simulation.crash(node);
    disk.swapBack();
    this.#simulation.restart(node);
  }

  #offsetMs(index: number): number {
    return (index * this.#fault.forMs) / this.#fault.starts.length;
  }

  #start(start: DiskStart): void {
    const simulation = this.#simulation;
    const { node } = this.#fault;
    const disk = simulation.disk(node);
    if (!simulation.isUp(node) && !disk.swapped) return;
    if (simulation.isUp(node)) simulation.crash(node);
    if (start.restart !== undefined && simulation.isUp(start.restart)) {
      simulation.crash(start.restart);
      simulation.restart(start.restart);
    }
    const image =
      start.disk === 'backup'
        ? this.#backups.get(start)
        : start.disk === 'former' && disk.former[Math.floor(start.which * disk.former.length)];
    if (image || start.disk === 'empty') {
      disk.swap(image || undefined);
      if (this.#allows()) simulation.recordFault({ ...this.#fault, starts: [start] });
      else disk.swapBack();
    }
    simulation.restart(node);
  }
}

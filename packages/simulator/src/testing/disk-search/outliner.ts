import { historyRecord, RollbackDetector, rollbackDetectorKey, type Protocol } from '@synod/kernel';
import type { DiskImage } from '../../disk-image.js';
import type { DiskOutline } from './state.js';
import type { SearchSubject } from './subject.js';

/** Reduces disks to what the search compares: the subject's description, and what the loop stores beside the machine. */
export class Outliner<P extends Protocol> {
  readonly #subject: SearchSubject<P>;
  readonly #numbers = new Map<string, number>();

  constructor(subject: SearchSubject<P>) {
    this.#subject = subject;
  }

  /** `value` is the last acknowledged write. */
  outline(image: DiskImage, value: number, snapshot: DiskImage | undefined): DiskOutline {
    const condition = conditionOf(image);
    if (condition !== 'used') {
      return { description: this.#numberOf(condition), isFresh: false, condition, isPastSnapshot: false };
    }
    return {
      description: this.#numberOf(this.describe(image)),
      isFresh: this.#subject.valueIn(image.records) === value,
      condition,
      isPastSnapshot: snapshot !== undefined && lastWriteOf(snapshot.name, image) > snapshot.number,
    };
  }

  describe({ records }: DiskImage): string {
    const { founding, stop } = historyRecord.decode(records.get(historyRecord.key));
    const words = [this.#subject.describe(records), `founding=${founding.join('+')}`];
    if (records.has(historyRecord.generationKey)) words.push('restored');
    if (stop !== '') words.push('stopped');
    return words.join(' ');
  }

  #numberOf(description: string): number {
    if (!this.#numbers.has(description)) this.#numbers.set(description, this.#numbers.size);
    return this.#numbers.get(description)!;
  }
}

function conditionOf({ name, number, records }: DiskImage): DiskOutline['condition'] {
  if (records.size === 0) return 'blank';
  const epoch = { disk: name, incarnation: 0n, recovered: number };
  const { cut } = new RollbackDetector(epoch, records.get(rollbackDetectorKey));
  return cut === undefined ? 'used' : 'condemned';
}

/** The number of the last write of a disk that `witness` knows of. */
function lastWriteOf(disk: string, witness: DiskImage): number {
  if (witness.name === disk) return witness.number;
  return witness.heard.get(disk)?.number ?? 0;
}

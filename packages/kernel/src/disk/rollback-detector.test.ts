import { describe, expect, test } from '@jest/globals';
import type { EarlierDiskEpoch, DiskState } from './disk-state.js';
import { RollbackDetector } from './rollback-detector.js';

const own = { disk: 'own', incarnation: 1n, recovered: 0 };

/** The disk of S2, as it says itself. */
function disk(
  incarnation: bigint,
  recovered: number,
  earlier: readonly EarlierDiskEpoch[] = [],
  name = 'a',
): DiskState {
  return { disk: name, incarnation, recovered, earlier };
}

/** One that has met S2 in its first epoch, and heard of so many writes. */
function detectorOf(number: number): RollbackDetector {
  const detector = new RollbackDetector(own, undefined);
  expect(detector.greet('S2', disk(10n, 0))).toBeUndefined();
  detector.heard('S2', number);
  return detector;
}

/** What is left of a rollback detector whose process ended, if it wrote now. */
function restarted(detector: RollbackDetector): RollbackDetector {
  return new RollbackDetector({ ...own, incarnation: own.incarnation + 1n }, detector.record());
}

describe('a peer that comes back', () => {
  test.each([
    ['with all it had', disk(11n, 7, [{ incarnation: 10n, after: 0 }])],
    ['with more, which it had not told yet', disk(11n, 9, [{ incarnation: 10n, after: 0 }])],
    [
      'after openings in between',
      disk(
        13n,
        20,
        [10n, 11n, 12n].map((of, i) => ({ incarnation: of, after: i * 8 })),
      ),
    ],
    ['after so many openings that the known one is not named', disk(30n, 90, [{ incarnation: 29n, after: 80 }])],
    ['in the same opening, which names only where it began', disk(10n, 0)],
    ['with another disk', disk(11n, 0, [], 'b')],
  ])('%s is welcome', (_, standing) => {
    expect(detectorOf(7).greet('S2', standing)).toBeUndefined();
  });

  test.each([
    ['with less', 6, disk(11n, 6, [{ incarnation: 10n, after: 0 }])],
    ['without the whole opening', 0, disk(11n, 0)],
    [
      'with as many, of which the last are others',
      6,
      disk(12n, 9, [
        { incarnation: 10n, after: 0 },
        { incarnation: 11n, after: 6 },
      ]),
    ],
    ['with as many, all of them others', 2, disk(12n, 9, [{ incarnation: 11n, after: 2 }])],
  ])('%s is refused', (_, end, standing) => {
    expect(detectorOf(7).greet('S2', standing)).toBe(`write 7 of S2, whose disk has lost those after ${end}`);
  });

  test('from a copy of its disk, which does not know the opening that is lost, is told what it still holds', () => {
    const detector = detectorOf(20);
    expect(detector.greet('S2', disk(11n, 20, [{ incarnation: 10n, after: 0 }]))).toBeUndefined();
    detector.heard('S2', 23);
    expect(detector.greet('S2', disk(12n, 20, [{ incarnation: 10n, after: 0 }]))).toBe(
      'write 23 of S2, whose disk has lost those after 20',
    );
  });

  test('is judged by where its opening began, however much it has written since', () => {
    const detector = detectorOf(7);
    const cut = disk(11n, 6, [{ incarnation: 10n, after: 0 }]);
    expect(detector.greet('S2', cut)).toBeDefined();
    expect(detector.greet('S2', cut)).toBe('write 7 of S2, whose disk has lost those after 6');
  });

  test('and is refused changes nothing: the process that was welcomed is still heard', () => {
    const detector = detectorOf(7);
    const record = detector.record();
    expect(detector.greet('S2', disk(11n, 6, [{ incarnation: 10n, after: 0 }]))).toBeDefined();
    expect(detector.record()).toEqual(record);
    detector.heard('S2', 8);
    expect(detector.greet('S2', disk(12n, 7, [{ incarnation: 10n, after: 0 }]))).toMatch(/^write 8 of S2/);
  });

  test('from a backup is refused after any number of starts on empty disks, also by a peer that restarted', () => {
    let detector = detectorOf(7);
    for (let i = 0; i < 100; i++) {
      expect(detector.greet('S2', disk(BigInt(100 + i), 1, [], `empty ${i}`))).toBeUndefined();
      detector.heard('S2', 2);
      if (i % 7 === 0) detector = restarted(detector);
    }
    expect(detector.greet('S2', disk(11n, 6, [{ incarnation: 10n, after: 0 }]))).toMatch(/^write 7 of S2/);
    expect(detector.greet('S2', disk(11n, 7, [{ incarnation: 10n, after: 0 }]))).toBeUndefined();
    expect(detector.record().length).toBeLessThan(500);
  });

  test('and was refused stays so over restarts on both sides', () => {
    const detector = detectorOf(7);
    const epochs = [{ incarnation: 10n, after: 0 }];
    expect(detector.greet('S2', disk(11n, 6, epochs))).toBeDefined();
    expect(restarted(detector).greet('S2', disk(12n, 12, [...epochs, { incarnation: 11n, after: 6 }]))).toBeDefined();
  });

  test('with another disk is judged by the writes of that one, and with the first again by those of the first', () => {
    const detector = detectorOf(7);
    expect(detector.greet('S2', disk(20n, 1, [], 'b'))).toBeUndefined();
    detector.heard('S2', 3);
    expect(detector.greet('S2', disk(21n, 2, [{ incarnation: 20n, after: 0 }], 'b'))).toBe(
      'write 3 of S2, whose disk has lost those after 2',
    );
    expect(detector.greet('S2', disk(11n, 2, [{ incarnation: 20n, after: 0 }], 'a'))).toMatch(/^write 7 of S2/);
  });

  test('and has written nothing in an opening is not expected to name that one', () => {
    const detector = detectorOf(7);
    const epochs = [{ incarnation: 10n, after: 0 }];
    expect(detector.greet('S2', disk(11n, 7, epochs))).toBeUndefined();
    expect(detector.greet('S2', disk(12n, 7, epochs))).toBeUndefined();
    detector.heard('S2', 8);
    expect(detector.greet('S2', disk(13n, 8, [...epochs, { incarnation: 12n, after: 7 }]))).toBeUndefined();
    expect(detector.greet('S2', disk(14n, 7, epochs))).toBeDefined();
  });
});

describe('a number', () => {
  test('that is lower than one before changes nothing', () => {
    const detector = detectorOf(7);
    detector.heard('S2', 3);
    expect(detector.greet('S2', disk(11n, 5))).toBeDefined();
  });

  test('of a peer that was not welcomed in this life counts for nothing', () => {
    const detector = restarted(detectorOf(7));
    detector.heard('S2', 99);
    detector.heard('S3', 99);
    expect(detector.greet('S2', disk(11n, 7, [{ incarnation: 10n, after: 0 }]))).toBeUndefined();
    expect(detector.greet('S3', disk(12n, 0, [], 'c'))).toBeUndefined();
  });
});

describe('the record', () => {
  test('keeps what is remembered of each peer', () => {
    const detector = detectorOf(7);
    detector.greet('S3', disk(1n << 63n, 2 ** 53 - 1, [], 'c'));
    const again = restarted(detector);
    expect(again.greet('S2', disk(11n, 6, [{ incarnation: 10n, after: 0 }]))).toBeDefined();
    expect(again.greet('S3', disk(11n, 2 ** 53 - 2, [], 'c'))).toBeDefined();
  });

  test('goes with the first write, and then with each one if there is news', () => {
    const detector = new RollbackDetector(own, undefined);
    expect(detector.recordWith(0)).toBeDefined();
    expect(detector.recordWith(500)).toBeUndefined();
    detector.greet('S2', disk(10n, 1));
    expect(detector.recordWith(500)).toBeDefined();
    detector.heard('S2', 2);
    expect(detector.recordWith(501)).toBeDefined();
    detector.heard('S2', 2);
    expect(detector.recordWith(9000)).toBeUndefined();
  });

  test('names the openings that wrote, the last sixteen', () => {
    let record: Uint8Array | undefined;
    for (let i = 0; i < 20; i++) {
      const detector = new RollbackDetector({ disk: 'own', incarnation: BigInt(i), recovered: 10 * i }, record);
      if (i !== 5) record = detector.record(); // that one wrote nothing
    }
    const { earlier } = new RollbackDetector({ disk: 'own', incarnation: 99n, recovered: 300 }, record).standing;
    expect(earlier.map(({ incarnation }) => Number(incarnation))).toEqual(
      [...Array(20).keys()].slice(3).filter((i) => i !== 5),
    );
    expect(earlier.at(-1)).toEqual({ incarnation: 19n, after: 190 });
  });

  test('of an opening that goes on in another loop names it once', () => {
    const again = new RollbackDetector(own, new RollbackDetector(own, undefined).record());
    expect(again.standing).toEqual({ ...own, earlier: [] });
  });

  test('says why the disk must not be used any more', () => {
    const detector = detectorOf(7);
    expect(restarted(detector).cut).toBeUndefined();
    detector.condemn('S3 remembers more');
    expect(restarted(detector).cut).toBe('S3 remembers more');
  });

  test('that makes no sense is damage', () => {
    const record = detectorOf(7).record();
    expect(() => new RollbackDetector(own, record.subarray(0, -1))).toThrow(
      expect.objectContaining({ code: 'corrupt' }),
    );
  });
});

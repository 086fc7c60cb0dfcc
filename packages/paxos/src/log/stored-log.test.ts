import { expect, test } from '@jest/globals';
import { Effects } from '@synod/kernel';
import { encoded } from '@synod/kernel/testing';
import * as fc from 'fast-check';
import { LocalLog } from './local-log.js';
import { entriesOf, sequenceOfKey, type EntryRecord } from '../encoding/records.js';
import { paxosRecordCodec, type LogProtocol } from '../replicated-log.js';
import { textCodec } from '../../test/text-codec.js';

const codec = paxosRecordCodec(textCodec);

/** A log, and the bytes that its steps leave on a disk. */
class LogOnDisk {
  log = new LocalLog('S1', textCodec);
  readonly #disk = new Map<string, Uint8Array>();
  #committed = 0;

  get runs() {
    return [...this.#disk.keys()].sort().map((key) => {
      const record = codec.decode(key, this.#disk.get(key)!) as EntryRecord<string>;
      return { first: sequenceOfKey(key), entries: entriesOf(record) };
    });
  }

  append(count: number, now: number, value = `at ${now}`): void {
    for (let i = 0; i < count; i++) this.#step((effects) => this.log.append(value, effects, now));
  }

  commit(count: number): void {
    this.#committed += Math.min(count, this.log.length);
    this.#step((effects) => this.log.removeUpTo(this.#committed, effects));
  }

  restart(): void {
    this.log = new LocalLog('S1', textCodec);
    for (const { first, entries } of this.runs) this.log.recover(first, entries);
    this.log.recoverCommitted(this.#committed);
  }

  #step(act: (effects: Effects<LogProtocol<string>>) => void): void {
    const effects = new Effects<LogProtocol<string>>();
    act(effects);
    for (const { key, value } of effects.persist) {
      if (value) this.#disk.set(key, encoded(codec, value));
      else this.#disk.delete(key);
    }
  }
}

test('entries of one moment share a record, as long as they are few and small', () => {
  const stored = new LogOnDisk();
  stored.append(3, 1);
  stored.append(70, 2);
  stored.append(3, 3, 'x'.repeat(10_000));
  expect(stored.runs.map(({ entries }) => entries.length)).toEqual([3, 64, 6, 2, 1]);
});

test('the disk holds exactly the log, wherever blocks and restarts cut its runs', async () => {
  const move = fc.tuple(fc.constantFrom('append', 'commit', 'restart'), fc.nat(6), fc.nat(1));
  await fc.assert(
    fc.property(fc.array(move, { minLength: 20, maxLength: 40 }), (moves) => {
      const stored = new LogOnDisk();
      let now = 0;
      for (const [kind, count, later] of moves) {
        stored[kind](count, (now += later));
        expect(stored.runs.flatMap(({ entries }) => entries)).toEqual([...stored.log.entries()]);
      }
    }),
    { seed: 35, numRuns: 300 },
  );
});

import { Duplex } from 'node:stream';

/** The two ends of a connection in memory. Unlike those of `stream.duplexPair`, they have no backpressure. */
export function streamPair(): [Duplex, Duplex] {
  const endTowards = (other: 0 | 1): Duplex =>
    new Duplex({
      read() {},
      write(chunk, _encoding, done) {
        // A reader that is called during a write could re-enter the writer's native code.
        process.nextTick(() => {
          ends[other].push(chunk);
          done();
        });
      },
      final(done) {
        ends[other].push(null);
        done();
      },
    });
  const ends: [Duplex, Duplex] = [endTowards(1), endTowards(0)];
  return ends;
}

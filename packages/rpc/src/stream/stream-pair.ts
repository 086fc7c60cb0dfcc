import { Duplex } from 'node:stream';

/**
 * The two ends of a connection in memory, without backpressure. It stands in for `stream.duplexPair`, which Node 22
 * lacks before 22.6.
 */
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

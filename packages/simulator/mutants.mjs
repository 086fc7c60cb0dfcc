// Mistakes after which peers no longer notice that a disk has lost what it confirmed. Each, put into the source, must be
// noticed by the test it names; see tools/mutants/mutants.mjs.

const lostWrites = 'src/lost-writes.test.ts';

export const mutants = [
  {
    name: 'a message that does not say how many writes it rests on',
    rule: 'whatever a peer was told, it remembers what that rested on',
    file: '../kernel/src/loop.ts',
    find: 'this.#transport.send(outgoing, this.#number)',
    replace: 'this.#transport.send(outgoing, 0)',
    killedBy: { file: lostWrites, test: 'at once by a peer that got a message' },
  },
  {
    name: 'a number that only messages carry',
    rule: 'a peer that no message goes to hears of a write within 100 ms',
    file: '../kernel/src/loop.ts',
    find: 'this.#transport.announce(this.#number)',
    replace: '{}',
    killedBy: { file: lostWrites, test: 'by every peer that was linked for 100 ms' },
  },
  {
    name: 'a disk judged by what it holds now',
    rule: 'a write is known by its number and the opening that made it',
    file: '../kernel/src/disk/rollback-detector.ts',
    find: 'return earlier[at + 1]?.after ?? recovered;',
    replace: 'return recovered;',
    killedBy: { file: lostWrites, test: 'however much the node has written since' },
  },
  {
    name: 'a memory that ends with the process',
    rule: 'what is remembered goes with the next write',
    file: '../kernel/src/disk/peer-disks.ts',
    find: 'if (value !== undefined) batch.push',
    replace: 'if (value === null) batch.push',
    killedBy: { file: lostWrites, test: 'by peers that were restarted since' },
  },
  {
    name: 'another disk judged by what is known of the former',
    rule: 'each disk has a memory of its own',
    file: '../kernel/src/disk/rollback-detector.ts',
    find: 'disks.find((one) => one.disk === disk)',
    replace: 'disks.at(-1)',
    killedBy: { file: lostWrites, test: 'another disk is welcome' },
  },
  {
    name: 'a refusal that is forgotten',
    rule: 'a disk that was refused is not used again, whoever is there',
    file: '../kernel/src/loop.ts',
    find: 'detector.condemn(reason);',
    replace: '',
    killedBy: { file: lostWrites, test: 'the node knows it from then on' },
  },
];

// Mistakes that key-value stores and lock libraries have made. Each, put into the source, must be noticed by the test it
// names; see tools/mutants.mjs.

const machine = (test) => ({ file: 'src/store/kv-machine.test.ts', test });
const watch = (test) => ({ file: 'src/node/watch-stream.test.ts', test });
const lock = (test) => ({ file: 'src/client/lock.test.ts', test });

export const mutants = [
  {
    name: 'an expiry that ignores later renewals',
    rule: 'a deposed leader cannot revoke a live lease',
    file: 'src/store/kv-machine.ts',
    find: 'lease?.renewal === command.renewal ?',
    replace: 'lease ?',
    killedBy: machine('an expiry that names an earlier renewal'),
  },
  {
    name: 'a compaction that drops the deletes of its own revision',
    rule: 'a watch has no gaps',
    file: 'src/store/revisions.ts',
    find: 'this.log = this.log.slice(this.placeOf(revision));',
    replace: 'this.log = this.log.slice(this.placeOf(revision + 1));',
    killedBy: watch('a watcher from the compacted revision gets all of its deletes'),
  },
  {
    name: 'a compaction before the watchers have seen its block',
    rule: 'a watch has no gaps',
    file: 'src/node/kv-node.ts',
    find: "    if (command.type === 'compact') this.index.notify();\n",
    replace: '',
    killedBy: watch('a watcher that keeps up gets every change once'),
  },
  {
    name: 'a signal that waits for its timer',
    rule: 'a holder learns of a loss before it acts again',
    file: 'src/client/lease.ts',
    find: 'checkedController(() => this.#check())',
    replace: 'checkedController(() => {})',
    killedBy: lock('the signal says so before any timer runs'),
  },
  {
    name: 'a waiter that takes the lock when the one before it leaves',
    rule: 'the oldest contender holds the lock',
    file: 'src/client/lock.ts',
    find: '      await this.#deletion(before.contender.key, before.revision, signal);\n',
    replace: '      await this.#deletion(before.contender.key, before.revision, signal);\n      return true;\n',
    killedBy: lock('waiters get a lock in the order of their arrival'),
  },
];

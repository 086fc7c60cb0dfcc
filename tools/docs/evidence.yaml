# The tests behind each item of docs/reference/guarantees.md, in its order, and behind its list of faults.
# `name` is a part of the test's name. documents.test.mjs checks that both files agree, that every test exists, and
# that .ci/run runs a test of each guarantee.
- faults: 'Simulated registers run under every simulator fault except `lost-write`.'
  tests:
    - file: packages/register/src/simulation.slow.test.ts
      name: 'keep every register linearizable, and answer after healing'
- faults: 'The simulated ledger runs under the same faults.'
  tests:
    - file: packages/ledger/src/simulation.slow.test.ts
      name: 'keep every invariant of the ledger'
- faults: 'Simulated replicas also take snapshots and change their membership under these faults.'
  tests:
    - file: packages/replica/test/simulation.slow.test.ts
      name: 'replicas keep their guarantees through all faults'
- faults: 'All three also run under operator mistakes: a second bootstrap, old disks, and a restore of only some servers.'
  tests:
    - file: packages/replica/test/lifecycle-simulation.slow.test.ts
      name: 'no history loses a word or mixes with another'
    - file: packages/ledger/src/lifecycle-simulation.slow.test.ts
      name: 'no history loses a word or mixes with another'
    - file: packages/register/src/lifecycle-simulation.slow.test.ts
      name: 'no history loses a word or mixes with another'
- faults: 'The simulated key-value store also has clients that are cut off, slow, stalled and crashed.'
  tests:
    - file: packages/kv/src/simulation/simulation.slow.test.ts
      name: 'keys, locks, leases and watches keep their guarantees'
- faults: 'Real register servers are killed, paused, silenced, disconnected and wiped.'
  tests:
    - file: packages/lab/e2e/register-faults.processes.test.ts
      name: 'stay linearizable while they are killed'
- faults: 'Real ledger servers are killed at every stage of a write, and at random.'
  tests:
    - file: packages/lab/e2e/crash.processes.test.ts
      name: 'at failpoints of every message of a cluster that runs'
    - file: packages/lab/e2e/crash.processes.test.ts
      name: 'at random moments'
    - file: packages/lab/e2e/catch-ups.processes.test.ts
      name: 'staged catch-ups hit all their failpoints'
- faults: '`synod torture` applies its faults to real registers, ledgers and replicas.'
  tests:
    - file: apps/cli/e2e/systems.torture.test.ts
      name: 'every class of faults is made and counted'
    - file: apps/cli/e2e/systems.torture.test.ts
      name: 'a server that lost its disk refuses to start'
    - file: apps/cli/e2e/systems.torture.test.ts
      name: 'replicas: the history is linearizable'
- guarantee: 'One order.'
  tests:
    - file: packages/replica/test/replica.slow.test.ts
      name: 'every server applies the same commands in one order'
- guarantee: 'Current reads.'
  tests:
    - file: packages/replica/test/replica.slow.test.ts
      name: 'a server that was away has all that was answered meanwhile'
    - file: packages/replica/test/leader.slow.test.ts
      name: 'at a deposed leader whose clock stands still returns nothing stale'
    - file: packages/replica/test/leader.slow.test.ts
      name: 'at a new leader waits for the block that the old one has answered'
- guarantee: 'At most once.'
  tests:
    - file: packages/replica/test/leader.slow.test.ts
      name: 'is applied once if the leader crashes'
    - file: packages/replica/test/options.slow.test.ts
      name: 'with an id applies once, and a repeat gets the first result or error'
    - file: packages/replica/test/snapshots.slow.test.ts
      name: 'an id is remembered across a snapshot'
    - file: packages/replica/test/options.slow.test.ts
      name: 'remembers the last 100,000 ids'
- guarantee: 'Stable leader.'
  tests:
    - file: packages/replica/test/leader.slow.test.ts
      name: 'goes at the speed of the quickest majority'
    - file: packages/replica/test/leader.slow.test.ts
      name: 'is not deposed by a server that was away'
- guarantee: 'Partial partitions.'
  tests:
    - file: packages/replica/test/leader.slow.test.ts
      name: 'quorum loss: the one server that reaches all takes over'
    - file: packages/replica/test/leader.slow.test.ts
      name: 'constrained election: that server wins although its log is behind'
    - file: packages/replica/test/leader.slow.test.ts
      name: 'chained: the leader stays'
- guarantee: 'Restarts.'
  tests:
    - file: packages/replica/test/replica.slow.test.ts
      name: 'all commands are applied again, from the one after those that the state holds'
- guarantee: 'Membership changes.'
  tests:
    - file: packages/replica/test/options.slow.test.ts
      name: 'a cluster grows from one server to five and shrinks to three under load'
    - file: packages/replica/test/membership.test.ts
      name: 'a new server has no vote until it has caught up'
    - file: packages/replica/test/membership.test.ts
      name: 'a change that would lose the majority is refused'
- guarantee: 'Lost disks.'
  tests:
    - file: packages/replica/test/replica.slow.test.ts
      name: 'a server that comes back with an empty disk ends'
- guarantee: 'Divergence.'
  tests:
    - file: packages/replica/src/rules/divergence.slow.test.ts
      name: 'refuses calls with the height and the remedy'
    - file: packages/replica/src/rules/divergence.slow.test.ts
      name: 'a copy of the wrong state does not outvote the right server'
- guarantee: 'Version changes.'
  tests:
    - file: packages/replica/src/rules/versions.slow.test.ts
      name: 'comes at one height once the last connected member is new'
    - file: packages/replica/src/rules/versions.slow.test.ts
      name: 'a deploy can be rolled back'
    - file: packages/replica/test/options.slow.test.ts
      name: 'a server with another `version` is refused'
- guarantee: 'One bootstrap.'
  tests:
    - file: packages/replica/src/rules/instances.slow.test.ts
      name: 'happens once in two groups that share a server'
    - file: packages/replica/src/rules/instances.slow.test.ts
      name: 'never repairs a lost majority'
- guarantee: 'Rolling replacement.'
  tests:
    - file: packages/replica/src/rules/instances.slow.test.ts
      name: 'keeps the data if each voter is lost'
- guarantee: 'Vote handover.'
  tests:
    - file: packages/replica/src/rules/instances.slow.test.ts
      name: 'without a network, and hands over its vote'
    - file: packages/replica/src/rules/instances.slow.test.ts
      name: 'says what to do about the vote'
- guarantee: 'Copied directories.'
  tests:
    - file: packages/replica/src/rules/discovery.slow.test.ts
      name: 'one of higher rank waits for a starting one that has missed it'
- guarantee: 'Consistent keys.'
  tests:
    - file: packages/kv/src/store/kv-machine.slow.test.ts
      name: 'servers agree, and snapshots restore the whole state'
    - file: packages/kv/src/store/kv-machine.slow.test.ts
      name: 'a past revision reads as it did when it was current'
- guarantee: 'Write order.'
  tests:
    - file: packages/kv/src/protocol/write-order.slow.test.ts
      name: 'writes of any size keep their order'
- guarantee: 'No lost updates.'
  tests:
    - file: packages/kv/src/updates/updates.slow.test.ts
      name: 'after a conflict the functions run again'
    - file: packages/kv/src/updates/updates.slow.test.ts
      name: 'an unknown outcome rejects all calls of its write, and is not repeated'
    - file: packages/kv/src/updates/updates.slow.test.ts
      name: 'a server shares writes among its clients'
    - file: packages/rpc/src/connection/delivery.test.ts
      name: 'a write that a server may have read is sent once, and has an unknown outcome'
    - file: packages/kv/src/client/remote/new-streams.test.ts
      name: 'a write waits for an answer on its new stream'
- guarantee: 'Leases.'
  tests:
    - file: packages/kv/src/store/kv-machine.slow.test.ts
      name: 'an expiry that names an earlier renewal leaves the lease alone'
    - file: packages/kv/src/node/upkeep.slow.test.ts
      name: 'a TTL runs on while %d servers restart in turn'
    - file: packages/kv/src/updates/ttl-leases.slow.test.ts
      name: 'ends an emptied lease'
- guarantee: 'Fair, fenced locks.'
  tests:
    - file: packages/kv/src/client/locks/lock.test.ts
      name: 'waiters get a lock in the order of their arrival'
    - file: packages/kv/src/client/locks/lock.test.ts
      name: 'a holder that is cut off learns of it before the next one begins'
    - file: packages/kv/src/client/locks/lock.test.ts
      name: 'the signal says so before any timer runs'
- guarantee: 'Shared locks and semaphores.'
  tests:
    - file: packages/kv/src/client/locks/coordination.slow.test.ts
      name: 'shared holders run together'
    - file: packages/kv/src/client/locks/coordination.slow.test.ts
      name: 'a semaphore admits so many'
- guarantee: 'Broken locks.'
  tests:
    - file: packages/kv/src/client/locks/coordination.slow.test.ts
      name: 'breaking a lock ends the guards of all its holders'
- guarantee: 'Complete watches.'
  tests:
    - file: packages/kv/src/node/watch-stream.slow.test.ts
      name: 'a watcher that keeps up gets every change once and in order'
    - file: packages/kv/src/node/watch-stream.slow.test.ts
      name: 'a slow watcher that a compaction passes is cancelled'
    - file: apps/kv-server/e2e/client.test.ts
      name: 'a watch and a lock go on while the servers are killed in turn'
- guarantee: 'Stray writes.'
  tests:
    - file: packages/kv/src/client/bad-day.slow.test.ts
      name: 'ends the guard at once, and the lock when its holder notices'
    - file: packages/kv/src/client/bad-day.slow.test.ts
      name: 'do not bring a released lock back'
- guarantee: 'Slow stores.'
  tests:
    - file: packages/kv/src/client/bad-day.slow.test.ts
      name: 'keeps a lock with a TTL of %d s when each answer takes %d ms'
    - file: packages/kv/src/client/bad-day.slow.test.ts
      name: 'is not reported as a busy lock'
- guarantee: 'Recorded once.'
  tests:
    - file: packages/kv/src/jobs/once/run-once.slow.test.ts
      name: 'one caller runs the task'
    - file: packages/kv/src/jobs/once/run-once.slow.test.ts
      name: 'a record that arrives after the lock has moved on'
- guarantee: 'No forgotten runs.'
  tests:
    - file: packages/kv/src/jobs/queue/define-job.slow.test.ts
      name: 'after more graceful stops than it has attempts'
    - file: packages/kv/src/jobs/queue/define-job.slow.test.ts
      name: 'by ending its process costs at most its attempts'
- guarantee: 'No overlap.'
  tests:
    - file: packages/kv/src/jobs/queue/define-job.slow.test.ts
      name: 'wait in the order of their arrival'
- guarantee: 'No silently missed ticks.'
  tests:
    - file: packages/kv/src/jobs/schedule/schedule-job.slow.test.ts
      name: 'a single tick that falls into a deploy runs'
- guarantee: 'No repeated ticks.'
  tests:
    - file: packages/kv/src/jobs/schedule/schedule-job.slow.test.ts
      name: 'does not repeat a tick whose record has expired'
- guarantee: 'Linearizable keys.'
  tests:
    - file: packages/register/src/atomicity.test.ts
      name: 'whichever majorities the two had'
    - file: packages/register/src/atomicity.test.ts
      name: 'a value that was read once is read by all who read later'
    - file: packages/register/src/layout/layouts.slow.test.ts
      name: 'are copied from a majority of the old set'
    - file: packages/register/src/layout/layouts.slow.test.ts
      name: 'goes to one of two commands'
    - file: packages/register/src/small-orders.slow.test.ts
      name: 'with two writes, three reads and a crash'
    - file: packages/register/src/free-operator.slow.test.ts
      name: 'acknowledged values are read, layouts agree and the cluster serves again'
- guarantee: 'Rising tags.'
  tests:
    - file: packages/register/src/atomicity.test.ts
      name: 'whatever the clocks of the writers'
    - file: packages/register/src/atomicity.test.ts
      name: 'whatever the names of the writers'
    - file: packages/lab/e2e/register-failpoints.processes.test.ts
      name: 'never gives two writes one tag'
- guarantee: 'Availability.'
  tests:
    - file: packages/register/src/atomicity.test.ts
      name: 'any minority may be down'
    - file: packages/lab/e2e/register-outages.processes.test.ts
      name: 'with one silent, one paused or one dead go on'
    - file: packages/register/src/atomicity.test.ts
      name: 'without a majority every operation is answered in bounded time'
    - file: packages/lab/e2e/register-outages.processes.test.ts
      name: 'with two silent: reads fail and nothing happened'
- guarantee: 'Total crashes.'
  tests:
    - file: packages/register/src/atomicity.test.ts
      name: 'what is acknowledged survives the loss of all memory'
    - file: apps/register-server/e2e/process.processes.test.ts
      name: 'a majority of killed nodes comes back with all that was answered'
- guarantee: 'Automatic recovery.'
  tests:
    - file: packages/register/src/atomicity.test.ts
      name: 'does not vote before it is recovered from all others'
    - file: packages/lab/e2e/register-disks.processes.test.ts
      name: 'answers nothing before it recovered from all others'
- guarantee: 'Node replacement.'
  tests:
    - file: apps/register-server/e2e/replace-under-load.test.ts
      name: 'a dead node is replaced and each other one restarted'
    - file: apps/register-server/e2e/replace-under-load.test.ts
      name: 'nodes are replaced one after another until none of the first disks is left'
    - file: apps/register-server/e2e/replace.processes.test.ts
      name: 'a dead node is replaced, also when all start again with the old cluster.yaml'
    - file: apps/register-server/e2e/replace.processes.test.ts
      name: 'a node that was only cut off is turned away for good when it comes back'
- guarantee: 'One change at a time.'
  tests:
    - file: packages/tokens/src/token-manager.test.ts
      name: 'changes of a token wait for one another'
- guarantee: 'Current answers.'
  tests:
    - file: packages/tokens/src/token-manager.test.ts
      name: 'after a drop of unknown outcome a write asks again'
- guarantee: 'One chain.'
  tests:
    - file: packages/paxos/src/simulation.slow.test.ts
      name: 'keep one chain and every acknowledged entry, and agree after healing'
    - file: packages/paxos/src/paxos-made-simple.test.ts
      name: 'only a single value is chosen, in any order of messages'
    - file: packages/paxos/src/paxos-made-simple.test.ts
      name: 'of four servers, halves choose nothing'
    - file: apps/paxos-server/src/cluster.slow.test.ts
      name: 'a server that was away catches up when it returns'
    - file: packages/ledger/src/orders.slow.test.ts
      name: 'every order of messages commits one first block'
- guarantee: 'Conserved money.'
  tests:
    - file: packages/ledger/src/orders.slow.test.ts
      name: 'give one chain, and make no money'
    - file: packages/ledger/src/deciding.test.ts
      name: 'check and append are one step'
    - file: packages/lab/e2e/contention.processes.test.ts
      name: 'exactly one is executed, the others are accounted for by their ids'
- guarantee: 'Local transfers.'
  tests:
    - file: apps/paxos-server/src/cluster.slow.test.ts
      name: 'transfers that are covered are executed locally, without a block'
- guarantee: 'Durable transfers.'
  tests:
    - file: packages/ledger/src/crash.slow.test.ts
      name: 'after the answers: all are told the same again'
    - file: apps/paxos-server/e2e/process.processes.test.ts
      name: 'SIGKILL loses no executed, pending or decided transfer'
    - file: packages/ledger/src/committed.test.ts
      name: 'is answered when the block is'
- guarantee: 'No double payment.'
  tests:
    - file: packages/ledger/src/at-most-once.test.ts
      name: 'while the transfer waits for a round it joins it'
    - file: packages/ledger/src/at-most-once.test.ts
      name: 'however many transfers were decided since, and blocks hold them all'
    - file: packages/ledger/src/at-most-once.test.ts
      name: 'after it was refused, though the money has come since'
- guarantee: 'Whole groups.'
  tests:
    - file: packages/lab/e2e/transfer-groups.processes.test.ts
      name: 'each group lies whole in one block or is rejected'
    - file: apps/cli/test/transfer-groups.slow.test.ts
      name: 'is otherwise rejected whole, which uses up all its ids'
    - file: packages/ledger/src/groups.test.ts
      name: 'a promise that would end inside a group holds all of it'
- guarantee: 'Transfer order.'
  tests:
    - file: packages/ledger/src/deciding.test.ts
      name: 'a transfer behind one that waits is not overtaken'
    - file: packages/ledger/src/pending.test.ts
      name: 'first in first out, in its own write'
- guarantee: 'Pending transfers.'
  tests:
    - file: packages/ledger/src/pending.test.ts
      name: 'the queue itself starts one, later and later'
- guarantee: 'Statements.'
  tests:
    - file: packages/ledger/src/majority-reads.test.ts
      name: 'waits for a block that a peer has committed'
    - file: packages/ledger/src/majority-reads.test.ts
      name: 'finishes a block that a peer has only accepted'
    - file: apps/cli/src/commands/ledger/account.slow.test.ts
      name: 'its period becomes final with a later block'
- guarantee: 'Empty ledger disks.'
  tests:
    - file: apps/paxos-server/e2e/empty-disk.test.ts
      name: 'a server whose disk is empty though its peers know it refuses to take part'
- guarantee: 'Server replacement.'
  tests:
    - file: apps/paxos-server/e2e/replace.processes.test.ts
      name: 'a dead server is replaced while the others go on'
    - file: apps/paxos-server/e2e/replace-audited.processes.test.ts
      name: 'servers are replaced one after another until none of the first disks is left'
    - file: packages/ledger/src/replacing.test.ts
      name: 'what a block holds of a replaced home is not executed again'
    - file: apps/paxos-server/e2e/replace.processes.test.ts
      name: 'a server that was only cut off is turned away for good when it comes back'
- guarantee: 'Timely answers.'
  tests:
    - file: packages/ledger/src/crash.slow.test.ts
      name: 'answers everybody within 3 s, and pays when the majority is back'
- guarantee: 'Safe retries.'
  tests:
    - file: packages/client/src/failures.slow.test.ts
      name: 'it is repeated under its id and applied once'
    - file: packages/client/src/register-failures.slow.test.ts
      name: 'the write is of unknown outcome at once'
- guarantee: 'Crashes.'
  tests:
    - file: packages/storage/src/crash.test.ts
      name: 'after kill -9 all that was acknowledged is there'
    - file: packages/storage/src/damage.slow.test.ts
      name: 'a torn end costs the entry it tears'
    - file: packages/storage/src/torn-manifest.test.ts
      name: 'a store opens with every write if the last record of its manifest is torn'
- guarantee: 'Failed writes.'
  tests:
    - file: packages/storage/src/commit-queue.test.ts
      name: 'the first failed write poisons the store'
    - file: apps/paxos-server/e2e/process.processes.test.ts
      name: 'a disk that fails ends the server'
- guarantee: 'Damaged files.'
  tests:
    - file: packages/storage/src/damage.slow.test.ts
      name: 'a bit flipped in the middle of the journal is damage'
    - file: packages/storage/src/damage.slow.test.ts
      name: 'which LevelDB skips over without a word, is damage'
    - file: packages/storage/src/file-damage.slow.test.ts
      name: 'each one by itself is refused with its name'
    - file: packages/storage/src/damage.slow.test.ts
      name: 'is damage, at every open'
- guarantee: 'One owner.'
  tests:
    - file: apps/paxos-server/e2e/store-configuration.test.ts
      name: 'a store that was made with other servers is refused'
    - file: apps/paxos-server/e2e/store-configuration.test.ts
      name: 'a store that another process has open is refused'
    - file: packages/storage/src/other-owner.test.ts
      name: 'a busy owner stops when another opens the store'
    - file: packages/kv/test/two-hosts.slow.test.ts
      name: 'of two shared hosts that both stay up'
- guarantee: 'Old copies.'
  tests:
    - file: packages/register/src/lying-disk.slow.test.ts
      name: 'they refuse the node, which starts empty and copies all of them'
    - file: packages/ledger/src/lying-disk.test.ts
      name: 'they refuse the server, which serves no more'
    - file: apps/paxos-server/e2e/cut-store.processes.test.ts
      name: 'a journal cut inside acknowledged data is noticed by peers'
    - file: apps/register-server/e2e/cut-store.processes.test.ts
      name: 'a journal cut inside acknowledged data is noticed by peers'
    - file: packages/ledger/src/returning-disk.test.ts
      name: 'a backup is refused after starts on empty disks and restarts of peers'
    - file: packages/server/src/cut-store.slow.test.ts
      name: 'a peer that was restarted in order remembers'
- guarantee: 'Running copies.'
  tests:
    - file: packages/server/src/cut-store.slow.test.ts
      name: 'a copy of a running server is refused before it serves'
- guarantee: 'Superseded disks.'
  tests:
    - file: packages/register/src/returning-disk.slow.test.ts
      name: 'a disk that returns after another one has recovered in its place is refused'
    - file: packages/register/src/returning-disk.slow.test.ts
      name: 'a superseded disk stops at a peer that has never met it'
    - file: packages/register/src/earlier-recovery.test.ts
      name: 'counts only the reply of its successor'
- guarantee: 'Different cluster ids.'
  tests:
    - file: packages/replica/test/lifecycle.slow.test.ts
      name: 'an old volume and a new cluster refuse each other'
    - file: packages/kernel/src/disk/history.test.ts
      name: 'once its running voters are its majority and outnumber those of this one'
- guarantee: 'Certificates.'
  tests:
    - file: packages/server/src/tls.slow.test.ts
      name: '%s is refused, with one line on both sides'
    - file: packages/server/src/tls.slow.test.ts
      name: '%s opens no link'
    - file: packages/server/src/tls.slow.test.ts
      name: "a dialer refuses another server's certificate"
- guarantee: 'Access rules.'
  tests:
    - file: apps/cli/e2e/access.processes.test.ts
      name: 'on every path, once each, and stores nothing'
    - file: apps/cli/e2e/access.processes.test.ts
      name: 'refuse every way to read a key without the right'
    - file: packages/kv/src/server/access.test.ts
      name: 'a request needs the right for each key'
    - file: apps/cli/e2e/access.processes.test.ts
      name: 'lets only an admin take a backup'
    - file: apps/cli/e2e/access.processes.test.ts
      name: 'keep status and membership from %s'
- guarantee: 'Complete backups.'
  tests:
    - file: apps/cli/e2e/backup.test.ts
      name: 'a restored ledger has every transfer once'
    - file: apps/cli/e2e/backup.test.ts
      name: 'restored registers have every write'
    - file: apps/cli/e2e/backup.test.ts
      name: 'has every command and id'
    - file: apps/kv-server/e2e/operating.processes.test.ts
      name: 'a backup restores keys, history and leases'
- guarantee: 'Damaged backups.'
  tests:
    - file: apps/cli/e2e/backup.test.ts
      name: 'a damaged file is refused'
    - file: apps/cli/e2e/output-files.processes.test.ts
      name: 'during a backup leaves only the old one'
- guarantee: 'Tokens after a restore.'
  tests:
    - file: apps/cli/src/backup/kv-backup.slow.test.ts
      name: 'keeps keys and leases, raises tokens and ends older watches'
    - file: apps/cli/src/backup/kv-backup.slow.test.ts
      name: 'refuse a server with another bump'
- guarantee: 'Bounded load.'
  tests:
    - file: apps/register-server/e2e/flood.processes.test.ts
      name: 'memory stays bounded, others are served'
    - file: packages/transport/src/register/flood.slow.test.ts
      name: 'clients that read no answers cost a bounded number of bytes'
- guarantee: 'Unknown outcomes.'
  tests:
    - file: packages/register/src/atomicity.test.ts
      name: 'a write that its writer had made durable alone may surface after all'
- guarantee: 'Progress without a majority.'
  tests:
    - file: packages/paxos/src/paxos-made-simple.test.ts
      name: 'the algorithm works if a minority is down'
- guarantee: 'Uncommitted transfers.'
  tests:
    - file: packages/ledger/src/lying-disk.test.ts
      name: 'and without a block: a transfer that was answered is gone'
    - file: apps/paxos-server/e2e/replace-audited.processes.test.ts
      name: 'what a lost disk answered and no block holds is lost'
- guarantee: 'Undetectable data loss.'
  tests:
    - file: packages/register/src/lying-disk.slow.test.ts
      name: 'the replica answers with less than it acknowledged'
    - file: packages/ledger/src/lying-disk.test.ts
      name: 'the home can not account for its own transfer'
- guarantee: 'Two lost register disks.'
  tests:
    - file: packages/register/src/atomicity.test.ts
      name: 'of two, neither recovers from the other'
    - file: packages/register/src/two-lost-disks.slow.test.ts
      name: 'two empty disks do not recover from each other'
- guarantee: 'A former register disk.'
  tests:
    - file: packages/register/src/two-lost-disks.slow.test.ts
      name: 'an empty disk copies old data from the superseded disk'
- guarantee: 'A disk lost during a first start.'
  tests:
    - file: packages/register/src/two-lost-disks.slow.test.ts
      name: 'a chain gets two cluster ids if it loses a disk'
    - file: packages/register/src/two-lost-disks.slow.test.ts
      name: 'a chain loses a key if its replicas lose their disks'
- guarantee: 'A forgotten vote.'
  tests:
    - file: packages/register/src/layout/layouts.slow.test.ts
      name: 'every change is refused once a majority may have forgotten'
- guarantee: 'A single initial member.'
  tests:
    - file: packages/replica/test/membership.test.ts
      name: 'the empty disk of a sole founder is refused by the servers that joined'

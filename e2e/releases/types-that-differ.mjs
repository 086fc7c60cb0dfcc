/** Shared by the releases from a0db18cf to 732965d9. */
const addedToOurValues = {
  reason: 'Only Synod makes these values. The type `TestKv`, which a fake would implement, has `setTime` as optional.',
  changes: [
    '@synod/kv/testing startTestKv().setTime: is new and required',
    '@synod/rpc/etcd AuthService.roleList: is new and required',
  ],
};

/**
 * The changes of each release's types that type-changes.mjs finds, and why each is tolerated. Anything else can stop a
 * program from compiling, and must be mended.
 *
 * @type {Record<string, { reason: string, changes: string[] }[]>}
 */
export const reviewedTypeChanges = {
  d69f717: [
    {
      reason:
        'Later releases rely on it. It affects only a hand-written fake or wrapper, and the changelog has the remedy.',
      changes: [
        '@synod/cli RecordingSummary.faults.swapped-disk: is new and required',
        '@synod/simulator DiskFaults.former: is new and required',
        '@synod/simulator DiskFaults.image: is new and required',
        '@synod/simulator DiskFaults.swap: is new and required',
        '@synod/simulator DiskFaults.swapBack: is new and required',
        '@synod/simulator DiskFaults.swapped: is new and required',
        '@synod/simulator Simulation(0).definition: has a new required parameter',
        '@synod/simulator SimulationControls.isKnownOutdated: is new and required',
        '@synod/simulator SimulationControls.isRollbackDetected: is new and required',
        '@synod/simulator SimulationOptions.definition: has a new required parameter',
      ],
    },
    {
      reason: 'A part of the protocol that only Synod constructs and calls.',
      changes: [
        '@synod/paxos Consensus.membership.validate: is new and required',
        '@synod/paxos Consensus.prototype.membership.validate: is new and required',
        '@synod/paxos Replacing.ask(2).membership.validate: is new and required',
        '@synod/paxos Replacing.settled(1).membership.validate: is new and required',
      ],
    },
    {
      reason: 'A constant has gained a member.',
      changes: [
        '@synod/register registerKeys.superseded: is new and required',
        '@synod/transport/server defaultLinkLimits.guests: is new and required',
        '@synod/transport/server defaultLinkLimits.heartbeatMs: is new and required',
      ],
    },
    {
      reason: 'Since 0.2.0 it may be left out or undefined, and no type allows both. The changelog has the remedy.',
      changes: [
        '@synod/replica ReplicaOptions.servers: is now optional',
        '@synod/replica startReplica(0).servers: is now optional',
      ],
    },
    {
      reason: 'Synod passes these to the program.',
      changes: [
        '@synod/replica startReplica(0).apply(1).index: is new and required',
        '@synod/replica startReplica(0).apply(1).origin: is new and required',
        '@synod/replica startReplica(0).apply(1).time: is new and required',
      ],
    },
  ],
  df7de959: [
    {
      reason:
        'Later releases rely on it. It affects only a hand-written fake or wrapper, and the changelog has the remedy.',
      changes: [
        '@synod/kv EmbeddedKv.replica.handOver: is new and required',
        '@synod/kv EmbeddedKv.replica.hasCaughtUp: is new and required',
        '@synod/kv EmbeddedKv.replica.isStopping: is new and required',
        '@synod/kv EmbeddedKv.replica.leave: is new and required',
        '@synod/kv EmbeddedKv.replica.term: is new and required',
      ],
    },
    {
      reason: 'A constant has gained a member.',
      changes: [
        '@synod/ledger ledgerKeys.opened: is new and required',
        '@synod/paxos/multi multiKeys.pledge: is new and required',
      ],
    },
    {
      reason: 'A part of the protocol that only Synod constructs and calls.',
      changes: [
        '@synod/paxos/multi Context.identity.acquainted: has a new required parameter',
        '@synod/paxos/multi Context.membersChanged: is new and required',
        '@synod/rpc PeerLinks.health.beat(0).accept(1).namedTo: is new and required',
      ],
    },
    {
      reason: 'Tests for 0.1.0 and 0.3.0 write a position without them. The changelog has the remedy.',
      changes: [
        '@synod/replica Position.index: is now optional',
        '@synod/replica Position.origin: is now optional',
        '@synod/replica Position.time: is now optional',
      ],
    },
  ],
  a0db18cf: [
    addedToOurValues,
    {
      reason: 'A part of the protocol that only Synod constructs and calls.',
      changes: ['@synod/rpc PeerLinks.health.beat(0).accept(1).namedTo: is new and required'],
    },
    {
      reason:
        'In 0.2.0 it may be undefined, and no type allows that and reads as a list. The changelog has the remedy.',
      changes: [
        '@synod/kv EmbeddedOptions.servers: may now be undefined',
        '@synod/kv openKv(0).servers: may now be undefined',
        '@synod/replica ReplicaOptions.servers: may now be undefined',
      ],
    },
    {
      reason:
        'A `Kv` of 0.2.0 must be assignable to what `openKv` returns. The methods are still called without a check.',
      changes: [
        '@synod/kv EmbeddedKv.breakLock: is now optional',
        '@synod/kv EmbeddedKv.observe: is now optional',
        '@synod/kv EmbeddedKv.register: is now optional',
        '@synod/kv EmbeddedKv.revoke: is now optional',
        '@synod/kv FullKv.breakLock: is now optional',
        '@synod/kv FullKv.observe: is now optional',
        '@synod/kv FullKv.register: is now optional',
        '@synod/kv FullKv.revoke: is now optional',
        '@synod/kv Holding.setValue: is now optional',
        '@synod/kv KvInstance.breakLock: is now optional',
        '@synod/kv KvInstance.observe: is now optional',
        '@synod/kv KvInstance.register: is now optional',
        '@synod/kv KvInstance.revoke: is now optional',
        '@synod/kv/testing TestClient.breakLock: is now optional',
        '@synod/kv/testing TestClient.observe: is now optional',
        '@synod/kv/testing TestClient.register: is now optional',
        '@synod/kv/testing TestClient.revoke: is now optional',
      ],
    },
  ],
  '5a8709b2': [addedToOurValues],
  '08a39da3': [addedToOurValues],
  '732965d9': [addedToOurValues],
  '87e3de1f': [],
  c9be9e24: [],
  ebca1b4b: [],
  '633e6b2b': [],
  '59ee8f70': [],
  bf7976a1: [],
  '2d04e986': [],
  d2890315: [],
};

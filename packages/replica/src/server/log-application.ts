// Describes a replica to `startServer`: its machine, its store, its services and its health.
import { SynodError, systemClock, type ServerEvent } from '@synod/kernel';
import { ownBuild } from '@synod/kernel/internal/build-info';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import { inPlaceMessageCodec, multiMessageTypes, type Config, type MultiProtocol } from '@synod/paxos/multi';
import { DataDirectoryError, replicaService, systemRandom } from '@synod/server/embed';
import type { Application, Instruments } from '@synod/server/embed';
import { isAlone, whenDamagedAlone } from '@synod/server/internal/alone';
import { isNewlyRestored } from '@synod/server/internal/backup';
import { restoreFrom } from '../apply/restore-from.js';
import type { CheckedOptions } from '../check-options.js';
import { format } from '../encoding/format.js';
import { tagOf, type VersionTag } from '../encoding/version-tag.js';
import { fromReplica1 } from '../migration.js';
import type { ReplicaDriver } from '../node/driver.js';
import type { ExactOptions } from '../options.js';
import type { Replica } from '../replica.js';
import { addressesOf, hostOf } from './discover.js';
import { progressOf } from './progress.js';
import { ReplicaGate } from './replica-gate.js';

/** How many recent entries of the event log are searched for the reasons why peers refuse this server. */
const refusalsAmong = 1_000;

/**
 * Builds the `Application` with which `startServer` runs a replica.
 *
 * @param replicaOf - Returns the replica, or undefined while it is still starting.
 */
export function logApplication<Command, Result>(
  options: ExactOptions<Command, Result>,
  { cluster, quorumTimeoutMs, instance }: CheckedOptions,
  instruments: Instruments,
  driver: ReplicaDriver<Command, Result>,
  replicaOf: () => Replica<Command, Result> | undefined,
): Application<MultiProtocol> {
  const { id: self, join = instance && [], replacement, learner = false, version } = options;
  const { members, events, metrics } = instruments;
  const founders = join ? [] : cluster.servers;
  const door = new ReplicaGate(instruments, driver);
  let isRestored = false;
  const definition = driver.define({
    log: {
      self,
      founders,
      join: join && !replacement ? { address: cluster.servers[0]!.address, learner } : undefined,
      replacement,
      isRestored: () => isRestored,
      partialBytesFrom: (peer) => members.partialBytesFrom(peer),
      instance,
      random: systemRandom,
      wallClock: Date.now,
    },
    machine: {
      ...options,
      restore: restoreFrom(options.restore),
      earlierVersions: options.earlierVersions?.map((earlier) => ({
        version: earlier.version,
        codec: earlier.codec,
        apply: earlier.apply.bind(earlier),
        restore: restoreFrom(earlier.restore?.bind(earlier)),
        snapshot: typeof earlier.snapshot === 'function' ? earlier.snapshot.bind(earlier) : undefined,
      })),
    },
    quorumTimeoutMs,
    clock: systemClock,
    invoke: (command, done) => door.pass(command, done),
    report: (level, kind, message, fields) => events.add(level, kind, message, fields),
    startError: ({ code, message }) => new DataDirectoryError(code, message),
    onMembership(config, { identity, since }) {
      const waits = replacement === true && !isRestored && since === undefined;
      members.setDisk({ identity, since: since ?? 0, waits });
      link(config, members, instance !== undefined);
    },
    onSubmitted: (threw, ms) => metrics.decided('', threw ? 'failed' : 'applied', ms),
    peerVersions: (peer, tag) => members.fingerprintsOf(peer).includes(fingerprintOf(tag)),
    onVersions: ([running, ...others]) => members.setFingerprint(fingerprintOf(running!), others.map(fingerprintOf)),
    refusals: () => refusalsIn(events.last(refusalsAmong)),
  });
  const started = (): Replica<Command, Result> => {
    const replica = replicaOf();
    if (!replica) throw nothingDone('not_ready', `${self} is starting`);
    return replica;
  };
  const ownVersion = showVersion(tagOf(version));
  return {
    fingerprint: fingerprintOf(tagOf(version)),
    // Peers connect before this server has read the active version from its disk. Offer all earlier versions from the
    // start, so that a peer on one of them is asked to wait, instead of being refused for a different version.
    alternativeFingerprints: options.earlierVersions?.map((earlier) => fingerprintOf(tagOf(earlier.version))),
    explainFingerprint(theirs, peer) {
      const theirVersion = /^replica-2, version (.*)$/s.exec(theirs)?.[1];
      return theirVersion === undefined
        ? `${peer} runs another release of Synod or another system than ${self}: stop all servers to upgrade`
        : `the application's \`version\` differs: ${self} has ${ownVersion}, ${peer} has ${theirVersion}`;
    },
    oldestLinkVersion: () => replicaOf()?.additions?.oldestLinkVersion(),
    dynamic: {
      join: join ?? [],
      instances: instance && {
        name: typeof instance.discover === 'string' ? hostOf(instance.discover) : undefined,
        addresses: () => addressesOf(instance.discover, cluster.servers[0]!.address, options.listen),
        isNeeded: () => driver.node.needsDiscovery,
        found: (result, findings) => driver.node.discovered(result, findings),
        log: () => driver.node.logState,
      },
    },
    store: {
      format,
      // The store does not check the option `servers` against its first start. The protocol does that instead, because
      // only it knows whether the membership has changed since.
      configuration: format,
      difference: () => undefined,
      sequential: true,
      upgrade: fromReplica1(self, founders, (height) => {
        const message = `upgraded the store to the format ${format}, with ${height} blocks`;
        events.add('info', 'store-upgraded', message, { format, height: String(height) });
      }),
      whenDamaged: isAlone({ cluster }) ? whenDamagedAlone : whenDamagedInCluster(instance !== undefined),
    },
    async beforeRecovery({ storage }) {
      isRestored = isNewlyRestored(storage);
    },
    definition,
    observer: { released: driver.released },
    codec: inPlaceMessageCodec,
    subjectOf: ({ sender }) => `height ${sender.height}`,
    failpointTypes: multiMessageTypes,
    door,
    services: [
      replicaService({
        status: () => ({ ...started().status(), build: ownBuild() }),
        addServer: (server) => started().addServer(server),
        removeServer: (id) => started().removeServer(id),
      }),
    ],
    async replace({ server: id, disk, address }) {
      started();
      if (!/^[0-9a-f]{16}$/.test(disk)) {
        throw new SynodError('invalid_argument', `disk: expected 16 hexadecimal digits, got ${JSON.stringify(disk)}`);
      }
      if (address === '') throw new SynodError('invalid_argument', 'address: is empty: write host:port');
      const height = await new Promise<number>((resolve, reject) => {
        driver.node.change({ type: 'replace', id, disk, address }, {}, { resolve, reject });
      });
      return { type: 'block', height, sequence: 0 };
    },
    backup: {
      replicaSets: [],
      // Sync before a backup, so that the store holds every acknowledged command. The last block may be stored as
      // accepted and not yet as committed, which is enough, because a restore keeps that block too.
      barrier: () => started().sync(),
      isEmpty: async () => !door.refusal && !driver.node.isAdmitted && driver.node.status().height === 0,
    },
    logsReadiness: true,
    isRoutineEnd: (cause) => driver.isRoutineEnd(cause),
    ready: async () => !door.refusal && driver.node.isAdmitted && driver.node.isReady,
    progress(responds) {
      const { additions } = started();
      return progressOf(driver.node, responds, additions?.warning?.());
    },
    gauges: () => replicaOf()?.additions?.gauges() ?? [],
    async recovered() {
      const { height } = driver.node.status();
      return { text: `block ${height}`, fields: { height: String(height) } };
    },
  };
}

function fingerprintOf(version: VersionTag): string {
  return `${format}, version ${showVersion(version)}`;
}

function showVersion(version: VersionTag): string {
  return version === null ? 'none' : JSON.stringify(version);
}

function whenDamagedInCluster(isInstance: boolean): string {
  const start = isInstance
    ? 'Start the instance with an empty data directory.'
    : 'Remove the server (`synod cluster remove`) and start it with `join` and an empty data directory.';
  const recover = 'If a majority of the disks is lost, use `synod recover` or `synod restore`.';
  const fork =
    'But if another server reports a fork, replace no server, and see docs/operating/troubleshooting.md#a-fork.';
  return `${start} Keep this one until the server is back. ${fork} ${recover}`;
}

function link(config: Config, members: Instruments['members'], isInstance: boolean): void {
  if (config.members.length === 0) return; // a new disk does not know the members yet
  // A server that catches up may skip the membership in which a once replaced id was absent, before it joined again.
  for (const { id, replaces } of config.members) {
    if (!replaces) members.forgetMember(id);
  }
  members.setPeers(config.members);
  for (const { id, since, disk, address, replaces } of config.members) {
    // After a `replace` change, tell the transport the member's new disk, so that it refuses the former disks under
    // that id. Skip this with `discover` (`isInstance`): there a member may rejoin under the same id on yet another
    // disk, which the transport must not refuse.
    if (replaces && !isInstance) members.setMember(id, { since, disk, address });
  }
}

/** The message of the last `link-refused` event for each peer whose link has not come up since. */
function refusalsIn(events: readonly ServerEvent[]): string[] {
  const refusals = new Map<string | undefined, string>();
  for (const { kind, fields, message } of events) {
    if (kind === 'link-refused') refusals.set(fields['peer'], message);
    if (kind === 'link-up') refusals.delete(fields['peer']);
  }
  return [...refusals.values()];
}

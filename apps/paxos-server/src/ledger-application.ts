import { fingerprint } from '@synod/cluster';
import { ledgerMachine, showTransfer, type LedgerProtocol } from '@synod/ledger';
import { failpointTypes } from '@synod/ledger/internal/failpoint-types';
import { defaultLimits, showBallot } from '@synod/paxos';
import { PaxosNarrator } from '@synod/paxos/internal/narrator';
import { systemRandom, type Application, type Instruments, type Recovered } from '@synod/server';
import { isNewlyRestored } from '@synod/server/internal/backup';
import { ledgerService, paxosMessageCodec } from '@synod/transport/server/ledger';
import { LedgerHandler } from './ledger-handler.js';
import { LedgerObserver } from './observation/ledger-observer.js';
import type { PaxosServerOptions } from './options.js';
import { storeConfiguration } from './store-configuration.js';

/** The first link version whose servers read memos and openings. */
const openingsVersion = 8;
/** The first link version whose servers read blocks with a time. */
const timesVersion = 9;

/** Plugs the ledger into the generic server. */
export function ledgerApplication(
  {
    cluster,
    id,
    queueRounds,
    commitIntervalMs,
    replacement,
    snapshotEntries = defaultLimits.snapshotEntries,
  }: PaxosServerOptions,
  instruments: Instruments,
): Application<LedgerProtocol> {
  const { metrics, events, members, silence, backlog } = instruments;
  const names = cluster.servers.map((server) => server.id);
  const { accounts, genesis } = cluster.ledger;
  const gate = new LedgerHandler(instruments);
  const observer = new LedgerObserver(events, gate);
  let isRestored = false;
  return {
    fingerprint: fingerprint(cluster),
    store: storeConfiguration(cluster),
    async beforeRecovery({ storage }) {
      isRestored = isNewlyRestored(storage);
    },
    definition: ledgerMachine({
      self: id,
      members: names,
      accounts,
      genesis,
      random: systemRandom,
      queueRounds,
      commitIntervalMs: usableInterval(commitIntervalMs),
      limits: { snapshotEntries },
      // This is a getter because the store is opened only later, before the machine recovers.
      get replacement() {
        return replacement && !isRestored;
      },
      partialBytesFrom: (peer) => members.partialBytesFrom(peer),
      allUpgraded: () => members.allSpeak(openingsVersion),
      wallClock: () => Date.now(),
      allReadTimes: () => members.allSpeak(timesVersion),
      onDisk: (disk) => members.setDisk(disk),
      onMember: (server, { height, disk, address }) => members.setMember(server, { since: height, disk, address }),
    }),
    codec: paxosMessageCodec,
    subjectOf: ({ ballot, height }) => `ballot ${showBallot(ballot)}, height ${height}`,
    narrator: new PaxosNarrator(id, names, showTransfer),
    failpointTypes,
    door: gate,
    services: [ledgerService(gate, { calls: metrics, silence, backlog })],
    observer,
    async replace(change) {
      const { height, sequence } = await gate.ask({ type: 'replace', change }, 'replaced');
      return { type: 'block', height, sequence };
    },
    backup: {
      replicaSets: [names],
      async isEmpty() {
        const { ready, height } = await gate.status();
        return !ready && height === 0;
      },
    },
    ready: async () => (await gate.status()).ready,
    async progress() {
      const { height, time: chainTime = 0 } = await gate.status();
      return { height, chainTime, lag: Math.max(0, observer.peerHeight - height), rounds: observer.rounds };
    },
    recovered: () => recovered(gate),
  };
}

async function recovered(gate: LedgerHandler): Promise<Recovered> {
  const { height, logLength, pending, waits, server, disk } = await gate.status();
  const waiting = waits ? `waiting to be accepted as ${server} (disk ${disk}), ` : '';
  return {
    text: `${waiting}block ${height}, ${logLength} in the log, ${pending} pending`,
    fields: { height: String(height), logLength: String(logLength), pending: String(pending) },
  };
}

/** The first release did not have this option, so an unusable value may be a setting of the program itself. */
function usableInterval(ms: number | undefined): number | undefined {
  if (ms === undefined || (Number.isInteger(ms) && ms > 0)) return ms;
  const message = `commitIntervalMs is ignored: it must be a whole number of at least 1, got ${String(ms)}`;
  process.emitWarning(message, { code: 'SYNOD_IGNORED_OPTION' });
  return undefined;
}

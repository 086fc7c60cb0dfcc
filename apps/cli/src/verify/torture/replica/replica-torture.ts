import { mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@synod/cluster';
import { SynodError, type NodeId } from '@synod/kernel';
import { failpointNames } from '@synod/server';
import { emptied } from '@synod/server/writable';
import { settleAll } from '../../../settle-all.js';
import { decide, loadHistory } from '../../check/judge.js';
import { killAtFirstMeetings } from '../../nemesis/first-meetings.js';
import { Recorder } from '../../record/recorder.js';
import { summarise } from '../../record/summary.js';
import { Workload } from '../../record/workload.js';
import { keepingEvidence, passingEvidence, wantedEvidence, type Evidence } from '../evidence.js';
import { countHits, hasOpen, planFailpoints } from '../failpoint-plan.js';
import { lasting } from '../lasting.js';
import {
  reportOf,
  secondsForAllFailpoints,
  secondsForTheRest,
  type TortureOptions,
  type TortureReport,
} from '../report.js';
import { audit } from './audit.js';
import { FaultRounds } from './fault-rounds.js';
import { callHost, type HostOptions } from './host-protocol.js';
import type { StoreState } from './key-value-store.js';
import { LocalReplicas, type Host } from './local-replicas.js';
import { ReplicaClients } from './replica-clients.js';

const clientCount = 16;
const keys = ['k1', 'k2', 'k3', 'k4', 'k5'];

/** A long run must kill a server at each failpoint of these messages. */
const commonMessages = 'introduce acquainted accept accepted heartbeat ack forward sync synced'.split(' ');
/** These reach one server at rare moments. Their failpoints are armed too, but a run need not hit them. */
const rareMessages =
  'probe stance prepare promise nack takeover change declined fetch blocks offer pull chunk join members'.split(' ');

/** Runs a key-value store on replicas under faults, and verifies the result. Rejects with `SynodError`. */
export async function tortureReplica(options: TortureOptions): Promise<TortureReport> {
  const wanted = await wantedEvidence('--history', options.output);
  const directory = await mkdtemp(join(tmpdir(), 'synod-replica-'));
  const hosts = new Hosts(join(directory, 'applied.jsonl'));
  const founders = await hosts.founders(options.servers);
  const local = new LocalReplicas(directory, founders);
  const stop = () => local.stop();
  const close = () => stop().then(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  const cluster = { directory, stop, close };
  const evidence = wanted ?? (await passingEvidence(cluster, 'history.jsonl'));
  return keepingEvidence(cluster, `synod check ${evidence.path}`, () =>
    torture(options, { local, hosts, evidence, spare: () => new LocalReplicas(directory, founders) }),
  );
}

interface Setup {
  readonly local: LocalReplicas;
  /** Returns other processes for the same founders, none of them started. */
  readonly spare: () => LocalReplicas;
  readonly hosts: Hosts;
  readonly evidence: Evidence;
}

async function torture(options: TortureOptions, { local, spare, hosts, evidence }: Setup): Promise<TortureReport> {
  const { servers, seconds, classes, perSecond, seed, tell, interrupted } = options;
  const plan = planFailpoints(failpointNames(commonMessages), classes);
  const rare = planFailpoints(failpointNames(rareMessages), classes).atWork;
  const caught: string[] = [];
  const onCaught = (server: NodeId, name: string) => {
    caught.push(name);
    tell(`killed ${server} at ${name}`);
  };
  // This takes a dozen starts, which would outlast a short run.
  if (seconds >= secondsForAllFailpoints) await killAtFirstMeetings(plan.atMeetings, spare, { onCaught, interrupted });
  for (const server of local.servers) local.launch(server);

  let round = 0;
  const failpoints = () => (round++ % 2 === 0 ? plan.atWork : rare);
  const rounds = new FaultRounds({ ...options, local, failpoints, newHost: (addresses) => hosts.joiner(addresses) });
  rounds.faulty.snares.onCaught = onCaught;
  const clients = new ReplicaClients(local, seed);
  const recorder = new Recorder((await emptied(evidence.file)).createWriteStream());
  const states = new Map<NodeId, StoreState>();
  const problems: string[] = [];
  const over = new AbortController();

  const run = async () => {
    await rounds.untilServing();
    const isOpen = () => rounds.hasOpenClasses || (seconds >= secondsForAllFailpoints && hasOpen(plan, caught));
    const time = lasting(seconds, { isOpen, seconds: secondsForTheRest });
    const { signal } = over;
    signal.addEventListener('abort', time.release);
    const subjects = Array.from({ length: clientCount }, (_, i) => clients.subject(String(i)));
    const load = new Workload({
      recorder,
      subjects,
      clients: clientCount,
      keys,
      readShare: 0.5,
      perSecond,
      seed,
      signal,
    });
    const work = [rounds.run(time.signal), load.run(), clients.repeat(signal)];
    await settleAll(work.map((part) => part.finally(() => over.abort())));
    await rounds.untilServing();
    await readFinalStates(local, recorder, states);
  };
  const stalled = (error: unknown) => {
    if (!(error instanceof SynodError) || error.code !== 'unavailable') throw error;
    problems.push(`no progress: ${error.message}`);
  };
  try {
    await Promise.race([interrupted, rounds.faulty.failed, run().catch(stalled)]);
  } finally {
    over.abort();
    rounds.faulty.snares.close();
    await recorder.end();
  }

  problems.push(...(await audit((await open(hosts.applyLog)).readLines(), clients.writes, states)));
  const packed = await loadHistory(evidence.path);
  const { operations, milliseconds, longestGapMs, faults } = summarise(packed.unpack(), rounds.faults);
  const { leaderChanges, snapshotsInstalled } = local;
  const { membershipChanges, orderlyStops } = rounds;
  return reportOf(
    {
      ...{ system: 'replica', seed, servers, operations, milliseconds, longestGapMs, faults, problems },
      perSecond: Math.round((1000 * operations.ok) / Math.max(milliseconds, 1)),
      failpoints: countHits({ ...plan, atWork: [...plan.atWork, ...rare.filter((it) => caught.includes(it))] }, caught),
      replica: { leaderChanges, snapshotsInstalled, membershipChanges, orderlyStops, repeats: clients.repeats },
      judgement: decide(evidence.path, packed),
    },
    seconds,
  );
}

/** Reads every key at every server into the history, and keeps each server's state. */
async function readFinalStates(local: LocalReplicas, recorder: Recorder, states: Map<NodeId, StoreState>) {
  const client = recorder.client();
  for (const server of local.servers) {
    for (const key of keys) {
      client.invoke('read', key, null);
      const state = await local.retry(`${server} could not be read`, () => callHost(local.portOf(server), 'read', {}));
      client.ok(state.values[key] ?? null);
      states.set(server, state);
    }
  }
}

/** Gives each server an id and ports that no server of this run has had. */
class Hosts {
  readonly applyLog: string;
  readonly #ports = new Set<number>();
  #count = 0;

  constructor(applyLog: string) {
    this.applyLog = applyLog;
  }

  async founders(count: number): Promise<Host[]> {
    const hosts: Host[] = [];
    while (hosts.length < count) hosts.push(await this.#next());
    const servers = hosts.map(({ address, options }) => ({ id: options.id, address }));
    return hosts.map(({ address, options }) => ({ address, options: { ...options, servers } }));
  }

  async joiner(join: readonly string[]): Promise<Host> {
    const { address, options } = await this.#next();
    return { address, options: { ...options, address, join } };
  }

  async #next(): Promise<Host> {
    const options: HostOptions = { id: `S${++this.#count}`, port: await this.#port(), applyLog: this.applyLog };
    return { address: `127.0.0.1:${await this.#port()}`, options };
  }

  async #port(): Promise<number> {
    const [port] = (await freePorts(1)) as [number];
    if (this.#ports.has(port)) return this.#port();
    this.#ports.add(port);
    return port;
  }
}

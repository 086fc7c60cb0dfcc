import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@synod/cluster';
import { SynodError, type NodeId } from '@synod/kernel';
import { failpointNames } from '@synod/server';
import { emptied } from '@synod/server/writable';
import { settleAll } from '../../settle-all.js';
import { decide, loadHistory } from '../../check/judge.js';
import { killAtFirstMeetings } from '../../nemesis/first-meetings.js';
import { Recorder } from '../../record/recorder.js';
import { summarise } from '../../record/summary.js';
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
import { FaultRounds } from './fault-rounds.js';
import type { Host, LocalReplicas, Member } from './local-replicas.js';

/** An application of the replica that can be tortured. */
export interface Application<Local extends LocalReplicas> {
  readonly system: TortureReport['system'];
  /** Returns its servers, none of them started. */
  servers(directory: string, founders: readonly Host[]): Local;
  clients(local: Local, recorder: Recorder, options: TortureOptions): Clients;
}

/** The load on an application, and the checks that go beyond the history. */
export interface Clients {
  /** What a run needs for its verdict, and has not happened yet. */
  readonly missing?: readonly string[];
  /** Runs when the servers are ready, before any fault. */
  prepare?(): Promise<void>;
  /** Starts the clients, which work until the signal. If one ends before, the run ends. */
  work(signal: AbortSignal): Promise<void>[];
  /** Reads the final state, when all is healed. */
  finish(): Promise<void>;
  /** Ends whatever still runs. */
  close?(): Promise<void>;
  judge(): Promise<{ problems: string[]; repeats?: number; kv?: TortureReport['kv'] }>;
}

/** A long run must kill a server at each failpoint of these messages. */
const commonMessages = 'introduce acquainted accept accepted heartbeat ack forward sync synced'.split(' ');
/** These reach one server at rare moments. Their failpoints are armed too, but a run need not hit them. */
const rareMessages =
  'probe stance prepare promise nack takeover change declined fetch blocks offer pull chunk join members'.split(' ');

/** Runs an application on replicas under faults, and verifies the result. Rejects with `SynodError`. */
export async function tortureCluster<Local extends LocalReplicas>(
  application: Application<Local>,
  options: TortureOptions,
): Promise<TortureReport> {
  const wanted = await wantedEvidence('--history', options.output);
  const directory = await mkdtemp(join(tmpdir(), `synod-${application.system}-`));
  const hosts = new Hosts();
  const founders = await hosts.founders(options.servers);
  const spare = () => application.servers(directory, founders);
  const local = spare();
  const stop = () => local.stop();
  const close = () => stop().then(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  const cluster = { directory, stop, close };
  const evidence = wanted ?? (await passingEvidence(cluster, 'history.jsonl'));
  return keepingEvidence(cluster, `synod check ${evidence.path}`, () =>
    torture(application, options, { local, hosts, evidence, spare }),
  );
}

interface Setup<Local> {
  readonly local: Local;
  /** Returns other processes for the same founders, none of them started. */
  readonly spare: () => Local;
  readonly hosts: Hosts;
  readonly evidence: Evidence;
}

async function torture<Local extends LocalReplicas>(
  application: Application<Local>,
  options: TortureOptions,
  { local, spare, hosts, evidence }: Setup<Local>,
): Promise<TortureReport> {
  const { servers, seconds, classes, seed, tell, interrupted } = options;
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
  const rounds = new FaultRounds({ ...options, local, failpoints, newHost: (members) => hosts.joiner(members) });
  rounds.faulty.failpoints.onCaught = onCaught;
  const recorder = new Recorder((await emptied(evidence.file)).createWriteStream());
  const clients = application.clients(local, recorder, options);
  const problems: string[] = [];
  const over = new AbortController();

  const run = async () => {
    await rounds.untilServing();
    await clients.prepare?.();
    const isOpen = () =>
      rounds.hasOpenClasses ||
      Boolean(clients.missing?.length) ||
      (seconds >= secondsForAllFailpoints && hasOpen(plan, caught));
    const time = lasting(seconds, { isOpen, seconds: secondsForTheRest });
    const { signal } = over;
    signal.addEventListener('abort', time.release);
    const work = [rounds.run(time.signal), ...clients.work(signal)];
    await settleAll(work.map((part) => part.finally(() => over.abort())));
    await rounds.untilServing();
    await clients.finish();
  };
  const stalled = (error: unknown) => {
    if (!(error instanceof SynodError) || error.code !== 'unavailable') throw error;
    problems.push(`no progress: ${error.message}`);
  };
  try {
    await Promise.race([interrupted, rounds.faulty.failed, run().catch(stalled)]);
  } finally {
    over.abort();
    rounds.faulty.failpoints.close();
    await clients.close?.();
    await recorder.end();
  }

  const { problems: found, repeats = 0, kv } = await clients.judge();
  problems.push(...found);
  const packed = await loadHistory(evidence.path);
  const { operations, milliseconds, longestGapMs, faults } = summarise(packed.unpack(), rounds.faults);
  const { leaderChanges, snapshotsInstalled } = local;
  const { membershipChanges, orderlyStops } = rounds;
  return reportOf(
    {
      ...{ system: application.system, seed, servers, operations, milliseconds, longestGapMs, faults, problems },
      perSecond: Math.round((1000 * operations.ok) / Math.max(milliseconds, 1)),
      failpoints: countHits({ ...plan, atWork: [...plan.atWork, ...rare.filter((it) => caught.includes(it))] }, caught),
      replica: { leaderChanges, snapshotsInstalled, membershipChanges, orderlyStops, repeats },
      ...(kv && { kv, missing: clients.missing }),
      // A key with compare-and-set is always searched, in steps that grow with its history.
      judgement: decide(evidence.path, packed, { maxSteps: 2e6 + 200 * packed.length }),
    },
    seconds,
  );
}

/** Gives each server an id and ports that no server of this run has had. */
class Hosts {
  readonly #ports = new Set<number>();
  #count = 0;

  async founders(count: number): Promise<Host[]> {
    const hosts = [];
    while (hosts.length < count) hosts.push(await this.#next());
    const servers = hosts.map(({ id, address }) => ({ id, address }));
    return hosts.map((host) => ({ ...host, isFounder: true, servers }));
  }

  async joiner(servers: readonly Member[]): Promise<Host> {
    return { ...(await this.#next()), isFounder: false, servers };
  }

  async #next(): Promise<Member & { port: number }> {
    return { id: `S${++this.#count}`, port: await this.#port(), address: `127.0.0.1:${await this.#port()}` };
  }

  async #port(): Promise<number> {
    const [port] = (await freePorts(1)) as [number];
    if (this.#ports.has(port)) return this.#port();
    this.#ports.add(port);
    return port;
  }
}

import { rm } from 'node:fs/promises';
import { freePorts } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { failpointNames } from '@synod/server';
import { emptied } from '@synod/server/writable';
import { makeTemporaryDirectory } from '@synod/storage/internal/temporary-directory';
import { Recorder } from '../../record/recorder.js';
import { settleAll } from '../../settle-all.js';
import {
  judgeHistory,
  type Output,
  type Servers,
  type SystemFindings,
  type TortureSystem,
  type Trial,
} from '../driver.js';
import type { TortureOptions, TortureReport } from '../report.js';
import { runFor } from '../time-limit.js';
import type { TortureRun } from '../torture-run.js';
import { FaultRounds } from './fault-rounds.js';
import type { Host, LocalReplicas, Member } from './local-replicas.js';

/** An application of the replica that can be tortured. */
export interface Application<Local extends LocalReplicas> {
  readonly system: TortureReport['system'];
  /** Returns its servers, none of them started. */
  servers(directory: string, founders: readonly Host[], options: TortureOptions): Local;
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

interface Replicas<Local> extends Servers {
  readonly local: Local;
  /** Returns other processes for the same founders, none of them started. */
  readonly spare: () => Local;
  readonly hosts: Hosts;
}

/** An application of the replica as a system to torture. */
export function onReplicas<Local extends LocalReplicas>(
  application: Application<Local>,
): TortureSystem<Replicas<Local>> {
  return {
    name: application.system,
    output: 'history',
    failpoints: failpointNames(commonMessages),
    async start({ options }) {
      const directory = makeTemporaryDirectory(`synod-${application.system}-`);
      const hosts = new Hosts();
      const founders = await hosts.founders(options.servers);
      const spare = (): Local => application.servers(directory, founders, options);
      const local = spare();
      const stop = (): Promise<void> => local.stop();
      const close = (): Promise<void> =>
        stop().then(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
      return { directory, stop, close, local, spare, hosts };
    },
    prepare: (replicas, run, output) => trialOf(application, replicas, run, output),
  };
}

async function trialOf<Local extends LocalReplicas>(
  application: Application<Local>,
  { local, spare, hosts }: Replicas<Local>,
  run: TortureRun,
  { path, file }: Output,
): Promise<Trial> {
  const { options } = run;
  // This takes a dozen starts, which would outlast a short run.
  if (run.isLong) await run.killAtFirstMeetings(spare);
  for (const server of local.servers) local.launch(server);

  let round = 0;
  const rare = options.classes.includes('kill') ? failpointNames(rareMessages) : [];
  const failpoints = (): readonly string[] => (round++ % 2 === 0 ? run.atWork : rare);
  const rounds = new FaultRounds(run, { local, failpoints, newHost: (members) => hosts.joiner(members) });
  const recorder = new Recorder((await emptied(file)).createWriteStream());
  const clients = application.clients(local, recorder, options);
  const stalls: string[] = [];
  const missing = (): string[] => [...rounds.missingReplicaClasses, ...(clients.missing ?? [])];

  const work = async (): Promise<void> => {
    await rounds.untilServing();
    await clients.prepare?.();
    const extension = run.extension(options.classes, () => missing().length > 0);
    const faults = runFor(options.seconds, run.signal, (signal) => rounds.run(signal), extension);
    await settleAll([faults, ...clients.work(run.signal)].map((part) => part.finally(run.end)));
    await rounds.untilServing();
    await clients.finish();
  };
  const noteStall = (error: unknown): void => {
    if (!(error instanceof SynodError) || error.code !== 'unavailable') throw error;
    stalls.push(`no progress: ${error.message}`);
  };
  const close = async (): Promise<void> => {
    await clients.close?.();
    await recorder.end();
  };
  const judge = async (): Promise<SystemFindings> => {
    const { problems, repeats = 0, kv } = await clients.judge();
    // A key with compare-and-set is always searched, in steps that grow with its history.
    const { findings } = await judgeHistory(path, (length) => ({ maxSteps: 2e6 + 200 * length }));
    const [{ leaderChanges, snapshotsInstalled }, { membershipChanges, orderlyStops }] = [local, rounds];
    return {
      ...findings,
      problems: [...stalls, ...problems],
      replica: { leaderChanges, snapshotsInstalled, membershipChanges, orderlyStops, repeats },
      missing: missing(),
      ...(kv && { kv }),
    };
  };
  return { faulty: rounds.faulty, work: () => work().catch(noteStall), close, judge };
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

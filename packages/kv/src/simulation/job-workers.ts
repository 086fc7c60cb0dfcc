import { invariant, SynodError } from '@synod/kernel';
import type { SimulationControls } from '@synod/simulator';
import { partsOf } from '../client/kv-client.js';
import { sleepUnless } from '../common/signals.js';
import { sleep } from '../common/clock.js';
import { hasCode, isTransient } from '../protocol/errors.js';
import type { Job, JobContext } from '../jobs/api.js';
import { ClientJobs } from '../jobs/client-jobs.js';
import { retryRun } from '../jobs/admin/commands.js';
import { keysOfJob } from '../protocol/job-keys.js';
import { JobChecks, type Start } from './job-checks.js';
import { jobDefinitions, jobWorkers, stoppableWorker } from './job-operations.js';
import type { JobName, JobOperation, RunPlan } from './job-operations.js';
import type { Client, Workload } from './workload.js';

/** A process that has died in a task, or has stopped after one, is replaced after this time. */
const restartMs = 500;

/** The error of a task that is planned to throw. */
class PlannedFailure extends Error {
  readonly start: Start;
  readonly context: JobContext;
  readonly isPermanent: boolean;

  constructor(start: Start, context: JobContext, isPermanent: boolean) {
    super('the task has failed');
    this.start = start;
    this.context = context;
    this.isPermanent = isPermanent;
  }
}

/** One process that defines the jobs. */
interface Worker extends Client {
  readonly index: number;
  readonly name: string;
  readonly jobs: ReadonlyMap<JobName, Job<number>>;
  readonly startedAt: number;
  readonly stop: AbortController;
  /** The runs that this worker has asked for, in order. */
  readonly calls: RunPlan[];
  /** How many of this worker's calls of `run` have not ended. */
  openCalls: number;
  hasCrashed: boolean;
  /** Whether its client closes, or its jobs' signal has fired. */
  isClosing: boolean;
}

/** The processes that work on the jobs of a simulated run. Each is replaced after it has crashed or closed. */
export class JobWorkers {
  readonly #simulation: SimulationControls;
  readonly #workload: Workload;
  readonly #connect: (index: number) => Client;
  readonly #checks: JobChecks;
  readonly #current: Worker[] = [];
  readonly #all = new Map<string, Worker>();
  readonly #plans = new Map<string, RunPlan>();
  /** When each worker's attempts began, by their tokens. */
  readonly #startedAt = new Map<number, number>();
  #operator: Client | undefined;
  #openRetries = 0;

  constructor(simulation: SimulationControls, workload: Workload, connect: (index: number) => Client) {
    this.#simulation = simulation;
    this.#workload = workload;
    this.#connect = connect;
    this.#checks = new JobChecks(workload.truth);
    for (let index = 0; index < jobWorkers; index++) this.#start(index);
  }

  /** The clients of all workers so far, and that of the operator if there is one. */
  get clients(): Client[] {
    const workers = [...this.#all.values()];
    return this.#operator ? [...workers, this.#operator] : workers;
  }

  /** Names the runs, locks, workers and retries that the simulation must still wait for after the faults have ended. */
  get unfinished(): string[] {
    const busy = [...this.#all.values()].filter((worker) => worker.process.isAlive && worker.openCalls > 0);
    const away = this.#current.filter(({ process, isClosing }) => isClosing || !process.isAlive);
    const retries = this.#openRetries > 0 ? ['a retry'] : [];
    return [...this.#checks.openKeys, ...[...busy, ...away].map(({ name }) => name), ...retries];
  }

  operate(operation: JobOperation): void {
    const worker = this.#current[operation.worker]!;
    if (operation.type === 'job-retry') return void this.#retry(operation.job, operation.run);
    // An operation for a worker that is down is dropped, and not made up for later.
    if (!worker.process.isAlive) return;
    if (operation.type === 'job-run') return worker.process.run(() => void this.#call(worker, operation));
    const { trouble, ms, forMs } = operation;
    if (trouble === 'close') return worker.process.run(() => void this.#close(worker, ms, forMs));
    if (trouble === 'crash') return this.#crash(worker, forMs);
    this.#workload.disturbances.ofClient(worker.process, trouble === 'reset' ? 0 : forMs + ms);
    if (trouble === 'delay') worker.process.delay(ms / 4, ms);
    else worker.process[trouble](ms);
    this.#simulation.after(forMs, () => worker.process.heal());
  }

  heal(): void {
    for (const { process } of this.#all.values()) process.heal();
  }

  /** Requests one more run of each job after the faults have ended. Each must succeed for its caller. */
  callEachJob(): void {
    for (const job of Object.keys(jobDefinitions) as JobName[])
      this.operate({ type: 'job-run', worker: 0, job, run: 'healed', behaviours: [], holdMs: 0, isBlind: false });
  }

  checkRecords(): void {
    this.#checks.checkRecords((name, token) => {
      const { hasCrashed, process, startedAt } = this.#all.get(name)!;
      const since = this.#startedAt.get(token) ?? startedAt;
      const mayFail = hasCrashed || this.#workload.disturbances.causeSince(since, process) !== undefined;
      if (mayFail) this.#workload.excuse('an attempt under a fault');
      return mayFail;
    });
    this.#checks.checkOrderOfCalls([...this.#all.values()]);
  }

  #start(index: number): void {
    const client = this.#connect(index);
    const name = `w${this.#all.size}`;
    const jobs = new Map<JobName, Job<number>>();
    const state = { startedAt: this.#simulation.now, openCalls: 0, hasCrashed: false, isClosing: false };
    const stop = new AbortController();
    const signal = index === stoppableWorker ? stop.signal : undefined;
    const worker: Worker = { ...client, index, name, jobs, stop, calls: [], ...state };
    const definer = new ClientJobs(client.kv, partsOf(client.kv), name);
    const isPermanentError = (error: unknown): boolean => this.#judge(error) as boolean;
    for (const [job, options] of Object.entries(jobDefinitions) as [JobName, (typeof jobDefinitions)[JobName]][]) {
      const task = (context: JobContext): Promise<number> => this.#task(worker, job, context);
      jobs.set(job, definer.defineJob(job, task, { ...options, isPermanentError, signal }));
    }
    this.#current[index] = worker;
    this.#all.set(name, worker);
  }

  /** The jobs' `isPermanentError`. For an ordinary planned failure it returns a truthy value that must not count. */
  #judge(error: unknown): unknown {
    if (!(error instanceof PlannedFailure)) return false;
    this.#workload.check(() => this.#checks.judged(error.start, error.context, error.isPermanent));
    return error.isPermanent ? true : 'perhaps';
  }

  #crash(worker: Worker, downMs: number): void {
    if (!worker.process.isAlive) return;
    worker.hasCrashed = true;
    this.#end(worker, downMs);
  }

  async #close(worker: Worker, graceMs: number, downMs: number): Promise<void> {
    if (worker.isClosing) return;
    worker.isClosing = true;
    await worker.kv.close({ graceMs });
    this.#end(worker, downMs);
  }

  #stop(worker: Worker): void {
    if (worker.isClosing) return;
    worker.isClosing = true;
    worker.stop.abort();
    this.#simulation.after(restartMs, () => this.#start(worker.index));
  }

  #end(worker: Worker, downMs: number): void {
    if (!worker.process.isAlive) return;
    worker.process.crash();
    // A worker that has stopped already has a successor.
    if (worker.stop.signal.aborted) return;
    this.#simulation.after(downMs, () => this.#start(worker.index));
  }

  async #call(worker: Worker, plan: RunPlan): Promise<void> {
    this.#plans.set(`${plan.job} ${plan.run}`, plan);
    worker.calls.push(plan);
    this.#checks.called(plan, worker.name);
    worker.openCalls++;
    try {
      const result = await worker.jobs.get(plan.job)!.run(plan.run);
      this.#workload.check(() => this.#checks.resolved(plan, result));
      this.#workload.check(() => invariant(result.ran || plan.run !== 'healed', 'a job runs after healing'));
      this.#workload.count(result.ran ? 'job done' : 'job left to others');
      if (plan.stopsCaller) this.#stop(worker);
    } catch (error) {
      const isCancelled = worker.isClosing && hasCode(error, 'cancelled');
      const isRight = isCancelled || !worker.process.isAlive || this.#checks.hasFailed(plan);
      const message = `a call for ${plan.run} rejects only if the run has failed, not with: ${(error as Error).message}`;
      this.#workload.check(() => invariant(isRight, message));
      this.#workload.count(isCancelled ? 'job handed on' : 'job failed');
    } finally {
      worker.openCalls--;
    }
  }

  async #retry(job: JobName, run: string): Promise<void> {
    this.#operator ??= this.#connect(0);
    this.#openRetries++;
    try {
      await retryRun(this.#operator.kv, job, run);
      this.#workload.count('job retried');
    } catch (error) {
      const isRefusal = hasCode(error, 'refused') || hasCode(error, 'unknown_key');
      this.#workload.check(() => invariant(isRefusal || isTransient(error), `a retry fails with: ${String(error)}`));
    } finally {
      this.#openRetries--;
    }
  }

  /** The task of every simulated job. It behaves as its run's plan says, and resolves to the token of its attempt. */
  async #task(worker: Worker, job: JobName, context: JobContext): Promise<number> {
    const { id: run, attempt } = context;
    const plan = this.#plans.get(`${job} ${run}`)!;
    const start = this.#workload.check(() => this.#checks.started(plan, attempt, worker.name));
    if (!start) throw new SynodError('internal', 'the run has ended with a violation');
    this.#startedAt.set(start.token, this.#simulation.now);
    const behave = (): Promise<void> => this.#behave(worker, plan, start, context);
    try {
      if (plan.isBlind) await behave();
      else await this.#workload.hold(worker, keysOfJob(job).lock, jobDefinitions[job].ttl, context, behave);
    } finally {
      this.#checks.ended(start, context);
    }
    start.isComplete = !start.hasLeftOutWork && (plan.isBlind || !context.signal.aborted);
    return start.token;
  }

  async #behave(worker: Worker, plan: RunPlan, start: Start, context: JobContext): Promise<void> {
    const { process } = worker;
    const { ttl, limitMs } = jobDefinitions[plan.job];
    const behaviour = plan.behaviours[context.attempt - 1] ?? 'returns';
    start.hasMisbehaved = behaviour !== 'returns';
    if (behaviour === 'blocks') {
      const blockMs = 1_200 * ttl;
      this.#workload.disturbances.ofClient(process, blockMs);
      process.stall();
      this.#simulation.after(blockMs, () => process.resume());
    }
    const ms = behaviour === 'is slow' ? limitMs + 500 : plan.holdMs;
    if (plan.isBlind) await sleep(process, ms);
    else await sleepUnless(process, ms, context.signal);
    if (behaviour === 'locks') start.hasLeftOutWork = await this.#isLockRefused(worker);
    if (behaviour === 'throws') throw new PlannedFailure(start, context, false);
    // A library may answer an abort with an error of its own, which looks permanent.
    const isAborted = behaviour === 'is slow' && !plan.isBlind && context.signal.aborted;
    if (behaviour === 'is hopeless' || isAborted) throw new PlannedFailure(start, context, true);
    if (behaviour !== 'crashes') return;
    this.#crash(worker, restartMs);
    await new Promise(() => {});
  }

  /**
   * Takes another lock from inside a task, and returns whether that was cancelled. The wait outlasts every outage, so
   * only a close refuses it.
   */
  async #isLockRefused({ kv, name }: Worker): Promise<boolean> {
    const options = { ttl: 2, timeoutMs: Infinity, value: name };
    const error = await kv.lock('part of a job', () => undefined, options).catch((thrown: unknown) => thrown);
    return hasCode(error, 'cancelled');
  }
}

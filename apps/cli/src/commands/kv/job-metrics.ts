// The output of `synod kv jobs --metrics`, in the text format of Prometheus.
import { escapeControls } from '@synod/kernel';

export interface JobFacts {
  readonly name: string;
  /** In Unix milliseconds; undefined if the store knows no run that is done. */
  readonly lastSuccess: number | undefined;
  readonly passesCheck: boolean;
  readonly waiting: number;
  readonly isPaused: boolean;
}

export interface StoreFacts {
  readonly hasAnswered: boolean;
  /** Whether `--check` with the same arguments would exit with 0. */
  readonly passesCheck: boolean;
  readonly jobs: readonly JobFacts[];
}

/** The store and the job that the command was asked about. As labels, they keep apart the files of several commands on one host. */
interface Subject {
  readonly store: string;
  readonly name: string | undefined;
}

interface Sample {
  readonly subject: Subject;
  readonly value: number | boolean | undefined;
}

export function metricsText(subject: Subject, { hasAnswered, passesCheck, jobs }: StoreFacts, now: number): string {
  const ofEachJob = (valueOf: (job: JobFacts) => Sample['value']): Sample[] =>
    jobs.map((job) => ({ subject: { ...subject, name: job.name }, value: valueOf(job) }));
  const lastSuccesses = ofEachJob(({ lastSuccess }) => (lastSuccess === undefined ? undefined : lastSuccess / 1000));
  // The check as a whole has the labels of the command. If that names a job, this is the job's own sample.
  const ofJobs = subject.name === undefined ? ofEachJob((job) => job.passesCheck) : [];
  const checks = [{ subject, value: passesCheck }, ...ofJobs];
  const waiting = ofEachJob((job) => job.waiting);
  const pauses = ofEachJob((job) => job.isPaused);
  return [
    gauge('synod_jobs_store_up', 'Whether the store answered', [{ subject, value: hasAnswered }]),
    gauge('synod_jobs_checked_timestamp_seconds', 'When these metrics were made', [{ subject, value: now / 1000 }]),
    gauge('synod_job_last_success_timestamp_seconds', 'The time of the newest run that is done', lastSuccesses),
    gauge('synod_job_check_ok', 'Whether the job, or without job_name the store, passes --check', checks),
    gauge('synod_job_waiting_runs', 'Runs that wait for their turn', waiting),
    gauge('synod_job_paused', 'Whether the job is paused', pauses),
  ].join('');
}

function gauge(name: string, help: string, samples: readonly Sample[]): string {
  const known = samples.filter(({ value }) => value !== undefined);
  if (known.length === 0) return '';
  const lines = known.map(({ subject, value }) => `${name}{${labelsOf(subject)}} ${Number(value)}\n`);
  return `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${lines.join('')}`;
}

/** The label is `job_name`, because Prometheus uses `job` for the scrape job. */
function labelsOf({ store, name }: Subject): string {
  return name === undefined ? `store=${quoted(store)}` : `job_name=${quoted(name)},store=${quoted(store)}`;
}

/** The format has only three escapes. Other control characters are first spelt out, so that they cannot act on a terminal. */
function quoted(text: string): string {
  const escaped = escapeControls(text).replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
  return `"${escaped}"`;
}

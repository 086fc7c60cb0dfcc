// The keys under which `runOnce` and jobs store their state. All releases must agree on them
// (docs/internals/stored-formats.md).

/** All keys of `runOnce` and of jobs begin with this. */
export const runPrefix = 'run-once/';

/**
 * The key prefixes of `runOnce`, each followed by the task's name. Records and locks have separate prefixes, because a
 * lock scans all keys below its name.
 */
export const oncePrefixes = { record: 'run-once/done/', lock: 'run-once/lock/', attempts: 'run-once/attempts/' };

/**
 * The key prefixes of jobs, each followed by the job's escaped name. A run's key moves from `open` to `ended` when it
 * ends, so that workers can list the queue without reading past runs.
 */
export const jobPrefixes = {
  open: 'run-once/open/',
  ended: 'run-once/ended/',
  lock: 'run-once/job-lock/',
  last: 'run-once/last/',
  schedule: 'run-once/schedule/',
  paused: 'run-once/paused/',
};

/**
 * The keys of one job. `open` and `ended` are prefixes, to which a run's id is appended. `lock` is the name of the
 * job's lock. `last` (the last outcome), `schedule` and `paused` are whole keys.
 */
export type JobKeys = Readonly<typeof jobPrefixes>;

/** The name is escaped, so that the keys of the job `a` do not include those of `a/b`. */
export function keysOfJob(name: string): JobKeys {
  const escaped = name.replaceAll('%', '%25').replaceAll('/', '%2F');
  return {
    open: `${jobPrefixes.open}${escaped}/`,
    ended: `${jobPrefixes.ended}${escaped}/`,
    lock: `${jobPrefixes.lock}${escaped}`,
    last: `${jobPrefixes.last}${escaped}`,
    schedule: `${jobPrefixes.schedule}${escaped}`,
    paused: `${jobPrefixes.paused}${escaped}`,
  };
}

/** Returns the unescaped name of the job to which a key belongs. The key must begin with `prefix`. */
export function jobInKey(key: string, prefix: string): string {
  const [escaped = ''] = key.slice(prefix.length).split('/', 1);
  return escaped.replaceAll('%2F', '/').replaceAll('%25', '%');
}

/** Whether the key of a request begins with one of the prefixes above. */
export function startsWith(key: Buffer, prefix: string): boolean {
  return key.toString('latin1', 0, prefix.length) === prefix;
}

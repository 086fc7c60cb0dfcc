// Who takes part, what each needs, and how it is measured.
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram } from '@synod/server/internal/subprocess';
import { withPostgreSql } from './bank/postgresql.mjs';
import { withSynodBank } from './bank/synod.mjs';
import { withTigerBeetle } from './bank/tigerbeetle.mjs';
import { withChecker } from './checker.mjs';
import { withRedisCounters, withSharedCounters } from './counters.mjs';
import { hasGoLibrary, withRaft, withReplica } from './embedded.mjs';
import { withEtcd } from './etcd.mjs';
import { withKvOnEtcd, withKvServers } from './kv.mjs';
import { withBullMq, withSharedStore } from './one-host.mjs';
import { withRedlock } from './redlock.mjs';
import { withStarts } from './starts.mjs';
import { withSynod, withSynodUnary } from './synod.mjs';

const contenders = {
  synod: { start: withSynod, needs: ['taskset'] },
  'synod-unary': { start: withSynodUnary, needs: ['h2load', 'setpriv', 'taskset'] },
  replica: { start: withReplica, needs: ['setpriv'] },
  raft: { start: withRaft, needs: ['go', 'github.com/hashicorp/raft', 'github.com/hashicorp/raft-boltdb', 'setpriv'] },
  etcd: { start: withEtcd, needs: ['etcd', 'setpriv', 'taskset'] },
  'kv-server': { start: withKvServers, needs: ['setpriv'] },
  'kv-etcd': { start: withKvOnEtcd, needs: ['etcd', 'setpriv'] },
  redlock: { start: withRedlock, needs: ['redis-server', 'setpriv'] },
  shared: { start: withSharedStore, needs: ['setpriv'] },
  'shared-counters': { start: withSharedCounters, needs: ['setpriv'] },
  'redis-counters': { start: withRedisCounters, needs: ['redis-server', 'setpriv'] },
  bullmq: { start: withBullMq, needs: ['redis-server', 'setpriv'] },
  bank: { start: withSynodBank, needs: ['setpriv'] },
  tigerbeetle: { start: withTigerBeetle, needs: ['tigerbeetle', 'setpriv'] },
  postgresql: { start: withPostgreSql, needs: ['postgres', 'setpriv'] },
  starts: { start: withStarts, needs: ['setpriv'] },
  checker: { start: withChecker, needs: [] },
  constant: { start: ({ perSecond }, _, use) => use(async () => ({ perSecond, p50: NaN, p99: NaN })), needs: [] },
};

/** In which package of Debian a program or a Go library is. */
const packages = {
  etcd: 'etcd-server',
  go: 'golang-go',
  'github.com/hashicorp/raft': 'golang-github-hashicorp-raft-dev',
  'github.com/hashicorp/raft-boltdb': 'golang-github-hashicorp-raft-boltdb-dev',
  h2load: 'nghttp2-client',
  'redis-server': 'redis-server',
  setpriv: 'util-linux',
  taskset: 'util-linux',
};

/** Debian has no package of the first, and leaves the second off the PATH. */
const otherAdvice = {
  tigerbeetle: 'put a release from tigerbeetle.com on the PATH',
  postgres: "put PostgreSQL's folder bin on the PATH",
};

/** Why it can not take part, and what to do about it; undefined: it can. */
export function whyMissing({ system, via }) {
  const needs = [...contenders[system].needs, ...(via === 'h2load' ? ['h2load'] : [])];
  const missing = needs.filter((name) => !(name.includes('/') ? hasGoLibrary(name) : findProgram(name)));
  if (missing.length === 0) return undefined;
  if (missing[0] in otherAdvice) return `${missing[0]}: not installed (${otherAdvice[missing[0]]})`;
  const wanted = [...new Set(missing.map((name) => packages[name]))].join(' ');
  return `${missing.join(', ')}: not installed (apt-get install ${wanted})`;
}

/**
 * Starts a contender on new data, and ends and removes all of it when `use` has ended. That gets a function which puts load on it
 * for `{ warmUp, seconds }`, and resolves with operations a second, p50 and p99 in milliseconds, and notes. `parent`: the
 * folder on the disk that all share.
 */
export async function withContender(contender, parent, use) {
  const directory = mkdtempSync(join(parent, `${contender.system}-`));
  try {
    return await contenders[contender.system].start(contender, directory, (run) => {
      return use(async (times) => ({ notes: [], ...(await run(times)) }));
    });
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** One run, by itself. */
export function measure(contender, { parent, warmUp, seconds }) {
  return withContender(contender, parent, (run) => run({ warmUp, seconds }));
}

// What is compared with what. Each entry is one row of the table. `measure` names the figure that is compared; for
// latencies less is better.
const etcd = (work, inFlight, more = {}) => ({ system: 'etcd', work, servers: 3, inFlight, ...more });
/** Puts go to registers with one writer, the first server of all of them: as etcd's leader takes all puts. */
const flagsOf = {
  put: ['--writer', 'one'],
  'put by any': ['--writer', 'any'],
  read: ['--read-share', '1', '--read-from', 'replicas'],
  'read by a server': ['--read-share', '1'],
};
const registers = (work, inFlight, more = {}) => ({
  system: 'synod',
  bench: ['register', '--pin', ...flagsOf[work]],
  servers: 3,
  inFlight,
  ...more,
});
const unary = (work, inFlight) => ({ system: 'synod-unary', work, servers: 3, inFlight });
const ledger = (load, inFlight, more = {}) => ({
  system: 'synod',
  bench: ['ledger', '--pin', '--load', load],
  servers: 5,
  inFlight,
  ...more,
});
const shortage = (inFlight) => ledger('shortage', inFlight, { kind: 'committed' });
const shortageWork = (inFlight) =>
  `transfers in committed blocks, 5 servers, shortage-heavy (a third is refused), ${inFlight.toLocaleString('en-US')} in flight`;
const viaH2load = { via: 'h2load' };
const five = { servers: 5 };

/** What a row is called by: a client that reads asks the replicas itself, unless it is said otherwise. */
const worded = { put: 'put, one writer', read: 'read from the replicas' };

/** The same work with 1, 16, 64 and 256 operations in flight. */
const atLoads = (work) =>
  [1, 16, 64, 256].map((inFlight) => ({
    name: `${work}-${inFlight}`,
    work: `${worded[work]}, ${inFlight} in flight`,
    against: 'etcd, grpc-js',
    ours: registers(work, inFlight),
    theirs: etcd(work, inFlight),
    measure: 'perSecond',
  }));

const row = (name, work, against, [ours, theirs], measure = 'perSecond') => {
  return { name, work, against, ours, theirs, measure };
};

/**
 * So many times the warm-up. V8 compiles what runs often, and that comes late where there is one operation at a time, where
 * each is a unary call, and where five servers share the cores.
 */
export function warmUpsOf({ ours, warmUps }) {
  if (warmUps !== undefined) return warmUps;
  return ours.inFlight === 1 || ours.system === 'synod-unary' || ours.servers === 5 ? 2 : 1;
}

export const rows = [
  ...atLoads('put'),
  ...atLoads('read'),
  ...[16, 256].map((inFlight) =>
    row(`put-any-${inFlight}`, `put, any server may write, ${inFlight} in flight`, 'etcd, grpc-js', [
      registers('put by any', inFlight),
      etcd('put', inFlight),
    ]),
  ),
  ...[16, 256].map((inFlight) =>
    row(`read-server-${inFlight}`, `read through a server, ${inFlight} in flight`, 'etcd, grpc-js', [
      registers('read by a server', inFlight),
      etcd('read', inFlight),
    ]),
  ),
  row('put-h2load', 'put, one writer, 256 in flight', 'etcd, h2load', [
    registers('put', 256),
    etcd('put', 256, viaH2load),
  ]),
  row('read-h2load', 'read from the replicas, 256 in flight', 'etcd, h2load', [
    registers('read', 256),
    etcd('read', 256, viaH2load),
  ]),
  row('put-txn', 'put, one writer, 256 in flight', 'etcd, Txn of 128', [
    registers('put', 256),
    etcd('put', 256, { via: 'txn' }),
  ]),
  row('unary-put', 'unary put, h2load on both', 'etcd', [unary('put', 256), etcd('put', 256, viaH2load)]),
  row('unary-read', 'unary read, h2load on both', 'etcd', [unary('read', 256), etcd('read', 256, viaH2load)]),
  row(
    'put-p99',
    'p99 of puts, one writer, 256 in flight',
    'etcd, h2load',
    [registers('put', 256), etcd('put', 256, viaH2load)],
    'p99',
  ),
  row('five-put', 'put, one writer, 5 servers, 256 in flight', 'etcd, grpc-js', [
    registers('put', 256, five),
    etcd('put', 256, five),
  ]),
  row('five-read', 'read from the replicas, 5 servers, 256 in flight', 'etcd, grpc-js', [
    registers('read', 256, five),
    etcd('read', 256, five),
  ]),
  row('embedded', 'put, one writer, 3 replicas in one process, 256 in flight', 'the same through sockets', [
    { ...registers('put', 256), bench: ['register', '--embedded', ...flagsOf.put] },
    registers('put', 256),
  ]),
  row(
    'ledger-covered',
    "transfers covered locally (durable on the home's disk), 5 servers, 256 in flight",
    'etcd put, h2load',
    [ledger('covered', 256), etcd('put', 256, { ...five, ...viaH2load })],
  ),
  row(
    'ledger-round',
    'transfers in committed blocks, 5 servers, each short until a block brings its money, 256 in flight',
    'etcd put, h2load',
    [ledger('round', 256, { kind: 'consensus' }), etcd('put', 256, { ...five, ...viaH2load })],
  ),
  ...[256, 4096].map((inFlight) =>
    row(`ledger-shortage-${inFlight}`, shortageWork(inFlight), 'etcd put, h2load', [
      shortage(inFlight),
      etcd('put', inFlight, { ...five, ...viaH2load }),
    ]),
  ),
  row(
    'round',
    'p50 of a consensus round that moves money, 5 servers, 1 in flight',
    'etcd put, grpc-js',
    [ledger('round', 1, { kind: 'consensus' }), etcd('put', 1, five)],
    'p50',
  ),
  row('log', 'replicated log, entries, 256 in flight', 'etcd put, grpc-js', [
    { system: 'synod', bench: ['paxos', '--pin'], servers: 3, inFlight: 256 },
    etcd('put', 256),
  ]),
  row('check', 'linearizability check of 100,000 operations, reading included', '1,000,000 operations/s', [
    { system: 'checker' },
    { system: 'constant', perSecond: 1_000_000 },
  ]),
];

const embedded = (system, more) => ({ system, servers: 3, ...more });

/** Both sides do the same `load`. Synod's store is embedded, unless `via` names a client for both, or `theirVia` another for etcd. */
const kvRow = (name, work, against, { via, theirVia = via ?? 'etcd3', ...load }) => ({
  ...row(name, work, against, [
    { system: via ? 'kv-server' : 'replica', servers: 3, via, ...load },
    { system: 'kv-etcd', servers: 3, via: theirVia, ...load },
  ]),
  warmUps: 1,
  // One call at a time would take much longer to make the code hot.
  warmUpLoad: load.inFlight === 1 ? { inFlight: 8 } : undefined,
});

const sameClient = 'etcd, `@synod/kv` on both';

/** Rows that take their figures from the same runs of a scenario. */
const scenarioRows = (scenario, figures) =>
  figures.map(([name, measure, work]) => ({
    ...kvRow(name, work, sameClient, { via: '@synod/kv', scenario }),
    measure,
    warmUps: 0,
  }));

const served = (load) => ({ system: 'kv-server', servers: 3, via: '@synod/kv', ...load });

/** Locks beside what Node programs commonly use, and beside our own puts, which take one commit each. */
const lockRows = [
  ...[64, 1].flatMap((inFlight) => {
    const work = `remote lock and unlock, ${inFlight === 1 ? '1 name' : `${inFlight} names`} in flight`;
    const locks = served({ work: 'lock', inFlight });
    return [
      row(`kv-redlock-${inFlight}`, work, 'redlock on Redis', [locks, { system: 'redlock', servers: 3, inFlight }]),
      row(`kv-lock-puts-${inFlight}`, work, `Synod's puts, ${inFlight} in flight`, [
        locks,
        served({ work: 'put', inFlight }),
      ]),
    ].map((each) => ({ ...each, warmUps: 1, warmUpLoad: { inFlight: Math.max(inFlight, 8) } }));
  }),
  {
    ...row('kv-hand-over', 'hand-overs of one lock among 16 contenders of one client', "Synod's puts, 1 in flight", [
      served({ work: 'hand-over', inFlight: 16 }),
      served({ work: 'put', inFlight: 1 }),
    ]),
    warmUps: 2,
  },
];

/** A ratio of 1 means that a contender costs the same in a queue that is ten times as long. */
const semaphoreRows = [1, 20].map((clients) => ({
  ...row(
    `kv-semaphore-${clients}`,
    `time for each of 10,000 jobs at a semaphore, from ${clients === 1 ? 'one client' : `${clients} clients`}`,
    'Synod with 1,000 jobs',
    [10_000, 1_000].map((count) => served({ scenario: { name: 'semaphore', count, clients } })),
    'eachMs',
  ),
  warmUps: 0,
}));

/** Each run has a new cluster, because both stores keep the history of the one before. */
const largeValueRows = [
  ['16k', '16 kB, 1 in flight', { valueBytes: 16_000, count: 200 }],
  ['100k', '100 kB, 1 in flight', { valueBytes: 100_000, count: 50 }],
  ['1m', '1 MB, 1 in flight', { valueBytes: 1_000_000, count: 64 }],
  ['1m-32', '1 MB, 32 in flight', { valueBytes: 1_000_000, count: 64, inFlight: 32 }],
].flatMap(([name, work, sizes]) =>
  scenarioRows({ name: 'largeValues', ...sizes, needsNewCluster: true }, [
    [`kv-large-${name}`, 'perSecond', `remote put of ${work}`],
  ]),
);

/** The client and all servers are a round trip of 30 ms apart. */
const distantRows = [
  ['put-1', 'a put, 1 caller', { work: 'put', inFlight: 1 }],
  ['put-16', 'a put, 16 callers', { work: 'put', inFlight: 16 }],
  ['lock', 'a lock and unlock', { work: 'lock', inFlight: 1 }],
  ['large', 'a put of 900 kB', { work: 'large put', inFlight: 1 }],
].map(([name, work, load]) => ({
  ...kvRow(`kv-30ms-${name}`, `30 ms apart: p50 of ${work}`, sameClient, {
    via: '@synod/kv',
    roundTripMs: 30,
    ...load,
  }),
  measure: 'p50',
  // More large puts at once would only fill the history.
  warmUpLoad: load.work === 'large put' ? undefined : { inFlight: 16 },
}));

export const distanceRows = [...distantRows, ...largeValueRows];

const sharedRow = (name, work, against, system, load) => ({
  ...row(name, work, against, [
    { system: 'shared', ...load },
    { system, servers: 1, ...load },
  ]),
  warmUps: 1,
});

const counterRows = (name, against, theirs) =>
  [1, 1000].flatMap((keys) =>
    [1, 50].map((inFlight) => {
      const ours = { system: 'shared-counters', work: 'increment', keys, inFlight };
      const work = `increments of ${keys === 1 ? 'one key' : '1,000 keys'}, 4×${inFlight} in flight`;
      return { ...row(`${name}-${keys}-${inFlight}`, work, against, [ours, { ...ours, ...theirs }]), warmUps: 1 };
    }),
  );

const startRow = (program, work, against, theirProgram) => {
  const sides = [program, theirProgram].map((each) => ({ system: 'starts', program: each }));
  return { ...row(`start-${program}`, work, against, sides, 'startMs'), warmUps: 0 };
};

/** The table of `--shared`. */
export const sharedRows = [
  sharedRow('shared-lock-1', 'locks, one at a time', 'redlock on one Redis', 'redlock', { work: 'lock', inFlight: 1 }),
  sharedRow('shared-lock-64', 'locks, 64 at once', 'redlock on one Redis', 'redlock', { work: 'lock', inFlight: 64 }),
  sharedRow('shared-run', 'runs of a job, one at a time', 'BullMQ on one Redis', 'bullmq', {
    work: 'run',
    inFlight: 1,
  }),
  sharedRow('shared-run-32', 'runs of a job, with a backlog of 32', 'BullMQ on one Redis', 'bullmq', {
    work: 'run',
    inFlight: 32,
  }),
  ...counterRows('increment-put', "Synod's puts", { work: 'put' }),
  ...counterRows('increment-redis', "Redis's `INCR`", { system: 'redis-counters' }),
  startRow('script', 'a script opens the store, finds its run done, and ends', 'only loading BullMQ', 'bullmq'),
  startRow('worker', 'the same while another process owns the store', 'only loading BullMQ', 'bullmq'),
  startRow('jobs', '`synod kv jobs`', 'an empty Node program', 'node'),
  startRow('ledger', 'a ledger server, until it is ready', 'an empty Node program', 'node'),
];

/** The table of `--kv`. */
export const kvRows = [
  ...[256, 1].map((inFlight) =>
    kvRow(`kv-put-${inFlight}`, `embedded put, ${inFlight} in flight`, 'etcd through etcd3', { work: 'put', inFlight }),
  ),
  row('kv-put-replica', 'embedded put, 256 in flight', 'commands of the bare replica', [
    embedded('replica', { work: 'put', inFlight: 256 }),
    embedded('replica', { inFlight: 256 }),
  ]),
  kvRow('kv-lock', 'embedded lock and unlock, uncontended', 'etcd through etcd3', { work: 'lock', inFlight: 1 }),
  kvRow('kv-remote-lock', 'remote lock and unlock, uncontended', sameClient, {
    work: 'lock',
    inFlight: 1,
    via: '@synod/kv',
  }),
  ...lockRows,
  ...['put', 'get'].flatMap((work) => {
    const remote = (name, against, inFlight, clients) =>
      kvRow(name, `remote ${work}, ${inFlight} in flight`, against, { work, inFlight, ...clients });
    return [
      remote(`kv-client-${work}`, sameClient, 256, { via: '@synod/kv' }),
      remote(`kv-client-${work}-h2load`, 'etcd by h2load, Synod by `@synod/kv`', 256, {
        via: '@synod/kv',
        theirVia: 'h2load',
      }),
      remote(`kv-remote-${work}`, 'etcd, h2load on both', 256, viaH2load),
      remote(`kv-remote-${work}-1`, 'etcd, h2load on both', 1, viaH2load),
    ];
  }),
  ...scenarioRows({ name: 'contenders', count: 1000 }, [
    ['kv-contenders', 'elapsedMs', '1,000 contenders of one client pass through one lock'],
  ]),
  ...scenarioRows({ name: 'idle', count: 10, holdMs: 5_000 }, [
    ['kv-idle', 'serversCpuMs', 'CPU time of three idle servers in 5 s'],
  ]),
  ...semaphoreRows,
  ...scenarioRows({ name: 'watchers', count: 2000 }, [
    ['kv-watchers', 'elapsedMs', '2,000 watchers of one key get 50 puts'],
  ]),
  ...scenarioRows({ name: 'leases', count: 5000, holdMs: 12_000 }, [
    ['kv-leases-servers', 'serversCpuMs', 'CPU time of all servers while 5,000 leases are held for 12 s'],
    ['kv-leases-client', 'clientCpuMs', 'CPU time of the client that holds them'],
  ]),
  ...scenarioRows({ name: 'freezes', count: 5 }, [
    ['kv-freezes', 'resumeMs', 'longest time until writes resume, of five freezes of the leader 3 s apart'],
  ]),
  // etcd would keep the history of each run, and take several times as long for the fourth.
  ...scenarioRows({ name: 'keys', count: 1_000_000, needsNewCluster: true }, [
    ...['written', 'listed', 'deleted'].map((done) => [
      `kv-million-${done}`,
      `${done}Ms`,
      `longest wait of another client's get while a million keys are ${done}`,
    ]),
    ['kv-million-locks', 'locksLost', 'locks that this client lost meanwhile, of three'],
    ['kv-million-restart', 'restartMs', 'restart of all servers with a million keys'],
  ]),
];

/** The table of `--tls`. */
export const tlsRows = [1, 256].map((inFlight) => ({
  ...row(`tls-${inFlight}`, `commands over mutual TLS, ${inFlight} in flight`, 'Synod in plain text', [
    embedded('replica', { inFlight, tls: true }),
    embedded('replica', { inFlight }),
  ]),
  warmUps: 1, // both sides run the same code
}));

/** The table of `--replica`. */
export const replicaRows = [
  ...[1, 256].map((inFlight) =>
    row(`replica-${inFlight}`, `commands submitted on the leader, ${inFlight} in flight`, 'hashicorp/raft on BoltDB', [
      embedded('replica', { inFlight }),
      embedded('raft', { inFlight }),
    ]),
  ),
  ...['follower', 'leader'].map((busy) => ({
    ...row(
      `replica-busy-${busy}`,
      `p50 on a follower, 1 in flight, after ${busy === 'leader' ? 'the leader' : 'the other follower'} became busy`,
      'Synod with no busy server',
      [embedded('replica', { inFlight: 1, busy }), embedded('replica', { inFlight: 1, busy: 'none' })],
      'p50',
    ),
    warmUps: 0.4, // both sides run the same code
  })),
  {
    ...row(
      'replica-failover',
      'time until writes resume after kill -9 of the leader',
      'etcd with its defaults',
      [embedded('replica', { work: 'failover' }), embedded('etcd', { work: 'failover' })],
      'resumeMs',
    ),
    warmUps: 0, // every run starts a new cluster
  },
];

/** The table of `--bank`. */
export const bankRows = ['TigerBeetle', 'PostgreSQL'].flatMap((rival) =>
  [
    ['1', 'transfers, 1 in flight', { inFlight: 1 }],
    ['64', 'transfers, 64 in flight', { inFlight: 64 }],
    ['4096', 'transfers, 4,096 in flight', { inFlight: 4096 }],
    ['hot', 'transfers from one account, 64 in flight', { inFlight: 64, hasHotPayer: true }],
  ].map(([name, work, load]) => {
    const system = rival.toLowerCase();
    const sides = ['bank', system].map((each) => ({ system: each, ...load }));
    return { ...row(`bank-${system}-${name}`, work, rival, sides), showsCosts: load.inFlight === 4096 };
  }),
);

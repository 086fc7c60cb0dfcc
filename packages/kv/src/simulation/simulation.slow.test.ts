import { expect, test } from '@jest/globals';
import { noCoverage, simulateSeed, simulateSeedAsync, Tape } from '@synod/simulator';
import { kvSystem } from './index.js';
import { longTtl } from './operations.js';

async function simulate(from: number, to: number) {
  const coverage = noCoverage();
  for (let seed = from; seed <= to; seed++) await simulateSeedAsync(kvSystem, seed, {}, coverage);
  return coverage;
}

const isOfSchedule = (operation: object) => 'type' in operation && String(operation.type).startsWith('schedule-');
const isOfJob = (operation: object) => 'type' in operation && String(operation.type).startsWith('job-');
const isCount = (operation: object) => 'type' in operation && operation.type === 'count';

/** For seeds that are chosen for their timing, which the requests of further clients would shift. */
function withFewerClients(seed: number) {
  const plan = kvSystem.plan(seed);
  return {
    ...plan,
    operations: plan.operations.filter((operation) => !isOfSchedule(operation) && !isCount(operation)),
  };
}

test('the store keeps its guarantees through one random run', async () => {
  const { violation } = await Tape.of(kvSystem, kvSystem.plan(3));
  expect(violation?.message).toBeUndefined();
}, 120_000);

test('keys, locks, leases and watches keep their guarantees through the faults of servers and clients (large)', async () => {
  expect((await simulate(1, 6)).answers['guarded']).toBeGreaterThan(0);
}, 300_000);

test('the client in a server that runs on an outdated disk leaves no registration behind', async () => {
  const key = 'service/a';
  const conditions = { nodes: ['S1', 'S2', 'S3'], network: {}, disk: {}, limits: {}, faults: [] };
  // The fraction selects the client in S3.
  const operations = [{ at: 2_000, type: 'register', client: 0.9, key, id: 'v1', ttl: longTtl }];
  let isRegisteredAtS3 = false;
  const system: typeof kvSystem = {
    ...kvSystem,
    start(schedule, probe) {
      const run = kvSystem.start(schedule, probe);
      const { simulation } = run;
      // The disk counts as one that has lost writes. No peer has heard of those, so its server goes on.
      simulation.crash('S3');
      simulation.loseDisk('S3', { ...simulation.disk('S3').image(), cut: true });
      simulation.restart('S3');
      simulation.after(3_900, () => {
        const stored = Buffer.concat([...simulation.durable('S3').values()]);
        isRegisteredAtS3 = simulation.isUp('S3') && stored.includes(key);
      });
      return run;
    },
  };
  const { violation } = await Tape.of(system, {
    ...conditions,
    system: system.name,
    seed: 1,
    operations,
    forMs: 4_000,
  });
  expect(isRegisteredAtS3).toBe(true);
  // The run ends by checking that no key is left over.
  expect(violation).toBeUndefined();
}, 60_000);

test('no worker meets a fault once the healing has begun', () => {
  for (let seed = 697_400_500; seed < 697_400_700; seed++) {
    const { operations, forMs } = kvSystem.plan(seed);
    const faults = operations.filter((operation) => 'trouble' in operation);
    expect(faults.length).toBeGreaterThan(0);
    expect(faults.filter(({ at }) => at >= forMs)).toEqual([]);
  }
});

test('a seed gives the same run each time, although its code awaits promises (large)', async () => {
  const schedule = kvSystem.plan(7, { forMs: 3_000 });
  const tape = await Tape.of(kvSystem, schedule);
  const [last, again] = [await tape.seek(tape.length), await Tape.of(kvSystem, schedule)];
  expect([tape.violation, again.length, await again.seek(again.length)]).toEqual([undefined, tape.length, last]);
  expect(() => simulateSeed(kvSystem, 7, {}, noCoverage())).toThrow('simulateSeedAsync');
}, 60_000);

test('(large) a caller starts no task whose completion is noted while it records its own start', async () => {
  const { violation } = await Tape.of(kvSystem, withFewerClients(1_035_381_033));
  expect(violation?.message).toBeUndefined();
}, 60_000);

test("(large) a refused lock waits a second for its release by its own clock, also if a server's clock jumps", async () => {
  const { violation } = await Tape.of(kvSystem, withFewerClients(147_391_095));
  expect(violation?.message).toBeUndefined();
}, 60_000);

// It does not shrink a schedule that fails, so it notices a mutant within seconds.
test('no call of a random run fails, and no watch ends, without an injected fault', async () => {
  for (let seed = 151; seed <= 154; seed++) {
    const { violation } = await Tape.of(kvSystem, withFewerClients(seed));
    expect(violation?.message).toBeUndefined();
  }
}, 300_000);

test('every tick of a schedule is run or reported, through crashes, outages and wrong clocks', async () => {
  for (let seed = 1; seed <= 9; seed++) {
    const plan = kvSystem.plan(seed);
    const operations = plan.operations.filter(isOfSchedule);
    const { violation } = await Tape.of(kvSystem, { ...plan, operations });
    expect(violation?.message).toBeUndefined();
  }
}, 300_000);

test('(large) a worker that stops in a backlog leaves the lock of its job to the others', async () => {
  // In other seeds, the store may be etcd or an earlier release, on which no lock is held ahead.
  for (let seed = 3; seed < 32; seed += 4) {
    const plan = kvSystem.plan(seed, { forMs: 5_000 });
    const operations = plan.operations.filter(isOfJob);
    const { violation } = await Tape.of(kvSystem, { ...plan, faults: [], operations });
    expect(violation?.message).toBeUndefined();
  }
}, 300_000);

test('a worker with a backlog and a slow link signals its task before another worker starts', async () => {
  // The store of this seed has all feature levels, so the end of a run can delete the lock.
  const plan = kvSystem.plan(3, { forMs: 5_000 });
  const run = { type: 'job-run', worker: 0, job: 'ticks', behaviours: [], holdMs: 1_500, isBlind: false };
  const operations = [
    { at: 2_000, ...run, run: 'first' },
    { at: 2_000, ...run, run: 'second' },
    // By now, the other workers wait for the lock.
    { at: 3_300, type: 'job-trouble', worker: 0, trouble: 'delay', ms: 400, forMs: 1_500 },
  ];
  const { violation } = await Tape.of(kvSystem, { ...plan, network: {}, disk: {}, faults: [], operations });
  expect(violation?.message).toBeUndefined();
}, 60_000);

test('only a permanent error ends a run early: no doubtful verdict does, and no error after the signal', async () => {
  const plan = kvSystem.plan(3, { forMs: 5_000 });
  const run = { at: 2_000, type: 'job-run', worker: 0, job: 'ticks', holdMs: 0, isBlind: false };
  const operations = ['is hopeless', 'throws', 'is slow'].map((name) => ({ ...run, run: name, behaviours: [name] }));
  const { violation } = await Tape.of(kvSystem, { ...plan, network: {}, disk: {}, faults: [], operations });
  expect(violation?.message).toBeUndefined();
}, 60_000);

test('(large) two workers that pass a pause together drop the ticks before it once', async () => {
  const plan = kvSystem.plan(20);
  const { violation } = await Tape.of(kvSystem, { ...plan, operations: plan.operations.filter(isOfSchedule) });
  expect(violation?.message).toBeUndefined();
}, 60_000);

test('every call counts at most once, and once if it is acknowledged', async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const plan = kvSystem.plan(seed);
    const operations = plan.operations.filter((operation) => isCount(operation) || 'forMs' in operation);
    const { violation } = await Tape.of(kvSystem, { ...plan, operations });
    expect(violation?.message).toBeUndefined();
  }
}, 300_000);

test('the calls after healing wait for a large value that crosses several slow links in turn (large)', async () => {
  const operations = [
    { at: 49_479.21855186502, client: 0, type: 'put-large', key: 'large/1', id: 'v1', bytes: 900_000 },
  ];
  const { violation } = await Tape.of(kvSystem, { ...kvSystem.plan(774_503_351), faults: [], operations });
  expect(violation?.message).toBeUndefined();
});

test('a server joins over a slow link while the ticks of a job cause newer snapshots (large)', async () => {
  const { violation } = await Tape.of(kvSystem, kvSystem.plan(648_794_077));
  expect(violation?.message).toBeUndefined();
}, 120_000);

test('no server halts in the calm period of slow links, where an election is a violation (large)', async () => {
  const { violation } = await Tape.of(kvSystem, kvSystem.plan(154_001));
  expect(violation?.message).toBeUndefined();
}, 120_000);

test('a watch that still fails over when the faults end has resumed before the history is compacted (large)', async () => {
  await expect(simulate(1_873_849_872, 1_873_849_872)).resolves.toBeDefined();
}, 120_000);

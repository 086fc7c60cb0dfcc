// The rules by which a cluster changes its `version` while it serves.
import { describe, expect, test } from '@jest/globals';
import { Counters, type Counter } from '../../test/counters.js';
import { batch, LoneServer } from '../../test/lone-server.js';
import { packBatch, packNotice } from '../encoding/commands.js';
import type { StateMachine } from '../ports/state-machine.js';

type Machine = StateMachine<string>;

const first = (counter: Counter) => ({ version: 1, digest: () => counter.total });

/** Release 2 doubles each amount, and has another digest. */
const second =
  (earlier: Partial<Machine> = {}) =>
  (counter: Counter, usual: Machine): Partial<Machine> => ({
    version: 2,
    apply: (command, position) => usual.apply(String(2 * Number(command)), position),
    digest: () => `total ${counter.total}`,
    earlierVersions: [{ version: 1, apply: usual.apply, ...earlier }],
  });

const versionsOf = (c: Counters) => ['S1', 'S2', 'S3'].map((node) => c.s.status(node).version);

function deploy(c: Counters, ...nodes: string[]): void {
  for (const node of nodes) {
    c.start(node, second());
    c.s.run(3_000);
  }
}

function started(options = {}): Counters {
  const c = new Counters(3, first, options);
  c.submit('S1', '1');
  return c;
}

describe('before the switch', () => {
  test('a new server applies the commands of the old version with the old functions', () => {
    const c = started();
    deploy(c, 'S1', 'S2');
    c.submit('S3', '10');
    c.s.run(5_000);
    expect(c.totals).toEqual([11, 11, 11]);
    expect(versionsOf(c)).toEqual([1, 1, 1]);
    expect(c.verdicts).toEqual({ S1: 'none', S2: 'none', S3: 'none' });
  });

  test('its commands wait, and one that ends meanwhile has had no effect and names the old servers', () => {
    const c = started();
    deploy(c, 'S1');
    const message = expect.stringContaining('waits for version 2 to become active: it is missing on S2, S3');
    expect(c.submit('S1', '10').error).toMatchObject({ code: 'not_ready', definite: true, message });
    expect(c.submit('S1', '10', { timeoutMs: 50 }).error).toMatchObject({ code: 'deadline', definite: true, message });
    deploy(c, 'S2', 'S3');
    expect(c.totals).toEqual([1, 1, 1]);
  });

  test('a command for which the old version is sufficient overtakes them, and they keep their order', () => {
    const c = started();
    deploy(c, 'S1');
    const waiting = ['100', '1000'].map((command) => c.begin('S1', command, { timeoutMs: 60_000 }));
    expect(c.submit('S1', '10', { sufficientVersion: 1 }).value).toBe(11);
    deploy(c, 'S2', 'S3');
    expect(waiting.map(({ value }) => value)).toEqual([211, 2211]);
    expect(c.submit('S1', '10', { sufficientVersion: 1 }).value).toBe(2231);
  });

  test('such a command is encoded with the codec of the old version', () => {
    const codec = (prefix: string) => ({
      encode: (command: string) => Buffer.from(prefix + command),
      decode: (bytes: Uint8Array) => Buffer.from(bytes).toString().replace(prefix, ''),
    });
    const c = new Counters(3, () => ({ version: 1, codec: codec('old') }));
    c.submit('S1', '1');
    c.start('S1', (counter, usual) => ({ ...second({ codec: codec('old') })(counter, usual), codec: codec('new') }));
    c.s.run(1_000);
    c.submit('S1', '10', { sufficientVersion: 1 });
    c.s.run(100);
    expect(c.totals).toEqual([11, 11, 11]);
  });

  test('a new server sends no command of its version into a log that has none yet', () => {
    const c = new Counters(3, first);
    deploy(c, 'S1');
    expect(c.submit('S1', '10').error).toMatchObject({ code: 'not_ready' });
    expect(c.submit('S1', '10', { sufficientVersion: 1 }).value).toBe(10);
  });

  test('a deploy can be rolled back, because a new server keeps its log', () => {
    const c = started();
    c.start('S1', (counter, usual) => ({ ...second()(counter, usual), snapshotEvery: 1 }));
    c.submit('S2', '10');
    c.s.run(3_000);
    expect(c.call('S1', 'takeSnapshot').error).toMatchObject({ code: 'config' });
    expect(c.s.status('S1').snapshot).toBeUndefined();
    c.start('S1', first);
    c.s.run(1_000);
    expect(c.submit('S1', '100').value).toBe(111);
  });

  test('a snapshot by the old function belongs to the old version, so a rollback restores it', () => {
    const c = started();
    c.start('S1', (counter, usual) => ({
      ...second({ snapshot: usual.snapshot! })(counter, usual),
      snapshot: () => Buffer.from('unreadable'),
    }));
    c.s.run(3_000);
    expect(c.call('S1', 'takeSnapshot').error).toBeUndefined();
    c.start('S1', first);
    c.s.run(1_000);
    expect(c.events).toContain('S1 snapshot-restored');
    expect(c.submit('S1', '100').value).toBe(101);
  });
});

describe('the switch', () => {
  test('comes at one height once the last connected member is new, without any command', () => {
    const heights: string[] = [];
    const onEvent = (_node: string, kind: string, message: string) =>
      kind === 'version-changed' && heights.push(message);
    const c = started({ onEvent });
    deploy(c, 'S1', 'S2', 'S3');
    expect(versionsOf(c)).toEqual([2, 2, 2]);
    expect(heights).toEqual([heights[0], heights[0], heights[0]]);
    expect(heights[0]).toMatch(/^version 2 is active from block \d+$/);
  });

  test('waits for a connected learner of the old version', () => {
    const startOf = (node: string) => (node === 'S4' ? 'learner' : 'founder');
    const c = new Counters(4, first, { founders: ['S1', 'S2', 'S3'], startOf });
    c.start('S4');
    c.submit('S1', '1');
    deploy(c, 'S1', 'S2', 'S3');
    expect(versionsOf(c)).toEqual([1, 1, 1]);
  });

  test('does not wait for a member that is down, which then cannot return with the old version', () => {
    const ended: string[] = [];
    const restarts = (node: string, error: Error) => {
      ended.push(`${node}: ${error.message}`);
      c.s.simulation.after(0, () => c.start(node, second()));
      return true;
    };
    const c = started({ restarts });
    deploy(c, 'S1', 'S2');
    c.s.simulation.crash('S3');
    expect(c.submit('S1', '10').value).toBe(21);
    c.start('S3');
    c.s.run(3_000);
    expect(ended).toEqual([expect.stringMatching(/^S3: version: block \d+ was written by version 2/)]);
    expect(c.totals).toEqual([21, 21, 21]);
  });

  test('is not brought about by an old member whose link is down for a moment', () => {
    const c = started();
    deploy(c, 'S1', 'S2');
    c.s.cluster.replica(c.s.roles[0])!.handOver('S1');
    c.s.run(1_000);
    c.start('S3');
    c.s.simulation.crash('S3');
    c.s.run(500);
    c.start('S3');
    c.s.run(3_000);
    expect(versionsOf(c)).toEqual([1, 1, 1]);
  });

  test('is not undone by a late command of the old version, which the old functions apply', () => {
    const applied: string[] = [];
    const applyBy = (version: number) => (word: string) => applied.push(`${word} by ${version}`);
    const machine = { version: 2, apply: applyBy(2), earlierVersions: [{ version: 1, apply: applyBy(1) }] };
    const s = new LoneServer({ machine });
    const old = (word: string) => batch(word, packBatch([{ data: JSON.stringify(word), id: undefined }], '1'));
    s.learn({ batches: [old('early')] });
    s.learn({ batches: [batch('', packNotice({ type: 'switch', from: '1', earlier: ['1'] }, '2')), old('late')] });
    expect(applied).toEqual(['early by 1', 'late by 1']);
    expect(s.replica.status().version).toBe(2);
  });

  test('is not forgotten with `after`, nor behind a snapshot', () => {
    const c = started();
    deploy(c, 'S1', 'S2');
    c.s.simulation.crash('S3');
    c.s.run(5_000);
    for (const node of ['S1', 'S2']) c.call(node, 'takeSnapshot');
    const after = c.s.status('S2').height;
    c.start('S2', (counter, usual) => ({ ...second()(Object.assign(counter, { total: 1 }), usual), after }));
    deploy(c, 'S3');
    expect(c.events).toContain('S3 snapshot-restored');
    expect(versionsOf(c)).toEqual([2, 2, 2]);
    expect(c.events.filter((event) => event === 'S1 version-changed')).toHaveLength(1);
  });

  test('follows a full stop at once, for a version without a name too', () => {
    const c = new Counters(3);
    c.submit('S1', '1');
    for (const node of ['S1', 'S2', 'S3']) c.start(node, second({ version: undefined }));
    c.s.run(10);
    expect(c.submit('S2', '10', { timeoutMs: 900 }).value).toBe(21);
  });

  test('needs no `earlierVersions` if the state includes all old commands', () => {
    const c = new Counters(1, first);
    c.submit('S1', '1');
    c.s.run(200);
    c.start('S1', () => ({ version: 2, after: 1 }));
    c.s.run(10);
    expect(c.submit('S1', '10').value).toBe(10);
    expect(c.s.status('S1').version).toBe(2);
  });
});

describe('a member that was forgotten on the old version', () => {
  function withForgottenLearner() {
    const warnings: string[] = [];
    const c = new Counters(4, first, {
      founders: ['S1', 'S2', 'S3'],
      startOf: (node) => (node === 'S4' ? 'learner' : 'founder'),
      onEvent: (_node, kind, message) => kind === 'commands-await-version' && warnings.push(message),
    });
    c.start('S4');
    c.submit('S4', '1');
    deploy(c, 'S1', 'S2', 'S3');
    return { c, warnings };
  }

  test('is named in a warning once commands have waited, even if each gives up sooner, and again after a minute', () => {
    const { c, warnings } = withForgottenLearner();
    c.s.run(60_000);
    expect(warnings).toEqual([]);
    for (let second = 0; second < 30; second++) c.submit('S1', '1', { timeoutMs: 1_000 });
    expect(warnings).toEqual([expect.stringMatching(/^S1 waits for version 2 .* it is missing on S4\. /)]);
    for (let second = 0; second < 60; second++) c.submit('S1', '1', { timeoutMs: 1_000 });
    expect(warnings).toHaveLength(2);
  });

  test('is named by a server that does not reach it', () => {
    const { c } = withForgottenLearner();
    const follower = c.s.roles[1];
    c.s.cut(follower, 'S4');
    c.s.run(1_000);
    expect(c.submit(follower, '1').error?.message).toContain('it may be missing on S4');
  });

  test('shows in the status until it is upgraded, and a short wait causes no warning', () => {
    const { c, warnings } = withForgottenLearner();
    const overviewOf = (node: string) => c.s.cluster.replica(node)!.versionOverview;
    expect(c.s.status('S1')).toMatchObject({ ownVersion: 2, version: 1 });
    expect(overviewOf('S1')).toEqual({ own: '2', active: '1', wait: expect.stringContaining('S4') });
    expect(overviewOf('S4')).toEqual({ own: '1', active: '1', wait: undefined });
    const call = c.begin('S1', '1');
    deploy(c, 'S4');
    c.s.run(120_000);
    expect([call.value, warnings]).toEqual([3, []]);
    expect(overviewOf('S1')).toEqual({ own: '2', active: '2', wait: undefined });
  });
});

describe('a `sufficientVersion` that `earlierVersions` does not list', () => {
  const release = (version: number | string, earlier: number | string) => (_: Counter, usual: Machine) => ({
    version,
    earlierVersions: [{ version: earlier, apply: usual.apply, snapshot: usual.snapshot! }],
  });

  /** The cluster runs `active`, which has followed `dropped`, and S1 has just got `next`. */
  function deploying(dropped: number | string, active: number | string, next: number | string): Counters {
    const c = new Counters(3, release(active, dropped));
    c.submit('S1', '1');
    c.call('S1', 'takeSnapshot');
    c.start('S1', release(next, active));
    c.s.run(3_000);
    return c;
  }

  test.each([
    ['the log has had', ['bear', 'ant', 'cat'], 'bear'],
    ['has a lower number than any that the log has had', [4, 5, 6], 1],
    ['stands for code without a version', [4, 5, 6], null],
  ] as const)(
    'lets its command go at once if it is a version that %s',
    (_, [dropped, active, next], sufficientVersion) => {
      const c = deploying(dropped, active, next);
      expect(c.submit('S1', '10', { sufficientVersion }).value).toBe(11);
    },
  );

  test.each([
    ['a version that the cluster has skipped', [1, 2, 4], 3],
    ['a name that the log has never had', ['bear', 'ant', 'cat'], 'dog'],
    ['the version of its server', [1, 2, 3], 3],
  ] as const)('lets its command wait if it is %s', (_, [dropped, active, next], sufficientVersion) => {
    const c = deploying(dropped, active, next);
    expect(c.submit('S1', '10', { sufficientVersion }).error).toMatchObject({ code: 'not_ready', definite: true });
  });
});

test('after the switch, a deploy is rolled back as one to the old version that has the new one among its earlier ones', () => {
  const c = started();
  deploy(c, 'S1', 'S2', 'S3');
  c.submit('S1', '10');
  for (const node of ['S1', 'S2', 'S3']) {
    c.start(node, (counter, usual) => ({
      version: 1,
      earlierVersions: [{ version: 2, apply: second()(counter, usual).apply! }],
    }));
    c.s.run(3_000);
  }
  expect(versionsOf(c)).toEqual([1, 1, 1]);
  expect(c.submit('S2', '100').value).toBe(121);
});

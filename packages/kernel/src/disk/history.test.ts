import { describe, expect, test } from '@jest/globals';
import type { SynodError } from '../errors.js';
import type { ClusterView } from './disk-contract.js';
import type { HistoryClaim, StorageWrite } from '../ports.js';
import { ClusterGuard } from './history.js';
import { PeerDisks } from './peer-disks.js';
import { RollbackDetector } from './rollback-detector.js';

const five = ['S1', 'S2', 'S3', 'S4', 'S5'];
const opening = { disk: 'own', incarnation: 1n, recovered: 0 };
const viewOf = (voters: string[], role: ClusterView['role'] = 'voter') => ({
  role,
  members: voters,
  voters,
  vacant: [],
});
const claim = (founding: string[], view: ClusterView = viewOf(five), generation?: string): HistoryClaim => {
  return { disk: 'theirs', generation, founding, view };
};

/** The server S1, on a store without a history. Unless it is empty, that has met the disks `met`. */
function setUp(view: ClusterView, met = ['a', 'b'], admittedBy: string[] = []) {
  const records = new Map<string, Uint8Array>();
  const machine = { hasHistory: !view.role.startsWith('empty') };
  const state = { now: 0, stops: [] as SynodError[] };
  const start = () =>
    new ClusterGuard({
      self: 'S1',
      machine,
      view: () => ({ ...view, admittedBy }),
      storage: { opening, get: (key) => records.get(key) },
      detector: { disksOf: () => met },
      clock: { now: () => state.now },
      onChange() {},
      onStop: (error) => state.stops.push(error),
    });
  const history = start();
  const restart = () => {
    const batch: StorageWrite[] = [];
    history.addTo(batch, true);
    for (const { key, value } of batch) records.set(key, value!);
    return start();
  };
  return { history, machine, state, restart };
}

test('a store of an earlier release shares a history with all that met one of its disks, and with peers without one', () => {
  const { history } = setUp(viewOf(five));
  expect(history.judge('S2', claim(['b', 'x']))).toBeUndefined();
  expect(history.judge('S2', { disk: 'x', generation: undefined, founding: [] })).toBeUndefined();
  expect(history.judge('S2', claim(['x', 'y']))).toContain('another history');
});

test('a new disk takes the history that first gives it data, and then drops the waiting messages of another', () => {
  const { history, machine, restart } = setUp(viewOf([], 'empty joiner'));
  const inputs = ['S2', 'S3'].map((from) => ({ kind: 'deliver', from, message: 0 }) as const);
  for (const input of inputs) {
    history.accept(input.from, claim([input.from], viewOf(five), '0123456789abcdef'));
    history.arrived(input.from, input);
  }
  const stepped: string[] = [];
  for (const input of inputs)
    history.guard(input, () => {
      stepped.push(input.from);
      machine.hasHistory = true;
    });
  expect(stepped).toEqual(['S2']);
  expect(restart().claim).toMatchObject({ founding: ['S2'], generation: '0123456789abcdef' });
});

test('towards a history that exists, an empty disk counts as an admitter only if it took part in the founding', () => {
  const admittedBy: string[] = [];
  const { history } = setUp(viewOf(five, 'empty founder'), [], admittedBy);
  const empty = (disk: string) => ({ ...claim([], viewOf(five, 'empty founder')), disk });
  const admit = (from: string, theirs: HistoryClaim) => {
    const input = { kind: 'deliver', from, message: 0 } as const;
    let unproven;
    history.accept(from, theirs);
    history.arrived(from, input);
    history.guard(input, (guarded) => {
      admittedBy.push(from);
      unproven = guarded.kind === 'deliver' ? guarded.unproven : undefined;
    });
    return unproven;
  };
  expect(admit('S2', empty('b'))).toBeUndefined();
  expect(admit('S3', empty('stranger'))).toBeUndefined();
  expect(admit('S4', claim(['b', 'theirs']))).toEqual(['S3']);
});

describe('another history stops a server', () => {
  const meet = (history: ClusterGuard, ...peers: string[]) =>
    peers.forEach((peer) => history.judge(peer, claim(['x'])));

  test('once its running voters are its majority and outnumber those of this one, but not for good', () => {
    const { history, state, restart } = setUp(viewOf(['S1', 'S2']));
    meet(history, 'S3', 'S4');
    state.now += 10_000;
    meet(history, 'S5', 'S4');
    expect(state.stops).toEqual([]);
    meet(history, 'S3');
    expect(state.stops).toMatchObject([{ code: 'disk_lost' }]);
    expect(restart().claim.founding).toEqual(['a', 'b', 'own']);
  });

  test('never if they are no more than those of this one, or do not list it', () => {
    const [equal, unlisted] = [setUp(viewOf(['S1', 'S2', 'S3'])), setUp(viewOf(['S1'], 'sole founder'))];
    meet(equal.history, 'S3', 'S4', 'S5');
    unlisted.history.judge('S2', claim(['x'], viewOf(['S2'])));
    expect([equal.state.stops, unlisted.state.stops]).toEqual([[], []]);
  });

  test('that would found a restored cluster without its backup', () => {
    const { history, state } = setUp(viewOf(five, 'empty founder'));
    expect(history.judge('S2', claim([], viewOf(five, 'empty founder'), 'f00d'))).toBeUndefined();
    history.judge('S2', claim([], { ...viewOf(five, 'empty founder'), vacant: ['S1'] }, 'f00d'));
    expect(state.stops).toMatchObject([{ message: expect.stringContaining('restore that backup for S1') }]);
  });
});

test('of the peers that have left, only the last few are remembered', () => {
  const detector = new RollbackDetector(opening, undefined);
  const disks = new PeerDisks({
    self: 'S1',
    detector,
    history: undefined,
    machine: { clusterView: () => ({ ...viewOf(five), admittedBy: [] }) },
    clock: { now: () => 0, at: () => () => {}, soon() {} },
    write: () => true,
  });
  const greet = (peer: string) => disks.greet(peer, { disk: peer, incarnation: 1n, recovered: 1, earlier: [] });
  for (const peer of ['S2', 'linked']) greet(peer);
  disks.link('linked', true);
  for (let i = 1; i <= 40; i++) greet(`gone${i}`);
  expect(detector.peers).toEqual(['S2', 'linked', 'gone37', 'gone38', 'gone39', 'gone40']);
});

test('a disk with a history is told which messages come from an empty disk', () => {
  const { history } = setUp(viewOf(five));
  const unprovenWith = (theirs: HistoryClaim) => {
    const input = { kind: 'deliver', from: 'S2', message: 0 } as const;
    let unproven;
    history.accept('S2', theirs);
    history.arrived('S2', input);
    history.guard(input, (guarded) => (unproven = guarded.kind === 'deliver' ? guarded.unproven : undefined));
    return unproven;
  };
  expect(unprovenWith(claim([], viewOf(five, 'empty founder')))).toEqual(['S2']);
  expect(unprovenWith(claim(['a']))).toBeUndefined();
});

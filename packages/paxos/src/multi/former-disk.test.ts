// Replies to a lost disk whose harm the relations of the walks would not show. The new disk of S3 asks the leader S1 what the
// lost one has asked, and gets the old reply before its own.
import { expect, test } from '@jest/globals';
import type { NodeId } from '@synod/kernel';
import type { Step } from '../../../simulator/test/order-search/model.js';
import { bootstrap, Run } from '../../../simulator/test/order-search/run.js';
import { multiModel } from '../../test/multi/order-model.js';
import { multiPaxos } from './definition.js';
import type { MultiPaxos } from './machine.js';
import type { MultiProtocol } from './protocol.js';

const asInstance = {
  instance: { voters: 3, removeAfterMs: Infinity, found: false },
  join: { address: 'S3', learner: false },
};

/** Three servers, of which S3 has become an instance. Replies of the kind `held` arrive only by `deliverReply`. */
function cluster(held: 'declined' | 'cleared') {
  const define: typeof multiPaxos = (options, onStep) =>
    multiPaxos(options.self === 'S3' ? { ...options, ...asInstance } : options, onStep);
  const workload = { S1: { campaign: 1, 'replace S3': 1 }, S2: {}, S3: { 'remove S3': 2 } };
  const setting = { workload, losingDisks: ['S3'], replacesDisks: true, delaysOwnMessages: false };
  const model = multiModel(define, setting);
  const run = new Run(model, bootstrap(multiModel(multiPaxos, setting)));
  let delivered = 0;

  /** Takes the step, and lets the servers exchange messages for 30 ticks of each. The messages of `unheard` are lost. */
  function play(step: Step<MultiProtocol>, unheard?: NodeId): void {
    run.take(step);
    for (let ticks = 0; ticks < 30; ticks++) {
      for (const server of model.servers) {
        while (delivered < run.network.length) {
          const delivery = run.network[delivered++]!;
          if (delivery.message.type !== held && delivery.from !== unheard) run.take(delivery);
        }
        if (run.servers.get(server)!.machine.wakeAt !== undefined) run.take({ kind: 'timer', server });
      }
    }
  }

  function call(server: NodeId, name: string, unheard?: NodeId): void {
    const client = model.clients.findIndex((each) => each.name === name);
    play({ kind: 'call', server, client }, unheard);
  }

  function deliverReply(disk: 'former' | 'new'): void {
    const sent = disk === 'former' ? run.toFormerDisks : run.network;
    run.take(sent.findLast(({ message }) => message.type === held)!);
  }

  return { run, play, call, deliverReply };
}

test('a new disk does not become ready on the `cleared` of its predecessor', () => {
  const { run, play, call, deliverReply } = cluster('cleared');
  const isReady = () => (run.servers.get('S3')!.machine as MultiPaxos).isReady;
  call('S1', 'campaign');
  call('S1', 'replace S3');
  play({ kind: 'new disk', server: 'S3' });
  // The lost disk has asked in its second session too.
  play({ kind: 'crash', server: 'S3' });

  deliverReply('former');
  expect(run.replayedKinds).toContain('cleared');
  expect(isReady()).toBe(false);
  deliverReply('new');
  expect(isReady()).toBe(true);
});

test('a change of a new disk does not fail on the `declined` of its predecessor', () => {
  const { run, play, call, deliverReply } = cluster('declined');
  const isWaiting = () => Object.values(run.history.calls).some(({ disk }) => disk !== run.history.founders['S3']);
  // S1 declines the removal while it cannot hear S2.
  function askInVain(): void {
    play({ kind: 'link down', server: 'S1', peer: 'S2' }, 'S2');
    call('S3', 'remove S3', 'S2');
    play({ kind: 'link up', server: 'S1', peer: 'S2' });
  }
  call('S1', 'campaign');
  askInVain();
  call('S1', 'replace S3');
  play({ kind: 'new disk', server: 'S3' });
  askInVain();

  deliverReply('former');
  expect(run.replayedKinds).toContain('declined');
  expect(isWaiting()).toBe(true);
  deliverReply('new');
  expect(isWaiting()).toBe(false);
});

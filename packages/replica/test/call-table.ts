import type { CallTable, TriedClient } from '@synod/kernel/testing';
import type { NewServer, Replica, SynodError } from '../src/index.js';

/** Every call of a replica that is the only voter, with valid arguments. `learner` is a server that never starts. */
export function triedReplica(replica: Replica<unknown, unknown>, learner: NewServer, unique: string): TriedClient {
  const options = { signal: new AbortController().signal, timeoutMs: 5_000 };
  const listening = { event: 'leader', listener: (): void => {} };
  const calls: CallTable = {
    submit: [replica.submit.bind(replica), { command: { add: 1 }, options: { ...options, id: unique } }],
    sync: [replica.sync.bind(replica), { options }],
    takeSnapshot: [replica.takeSnapshot.bind(replica), { options }],
    addServer: [
      async (server: NewServer, options) => {
        await replica.addServer(server, options);
        await replica.removeServer(server.id);
      },
      { server: { ...learner, learner: true }, options },
    ],
    removeServer: [
      (id, options) => replica.removeServer(id, options).catch(unlessLastVoter),
      { id: replica.id, options },
    ],
    leave: [(options) => replica.leave(options).catch(unlessLastVoter), { options }],
    handOver: [replica.handOver.bind(replica), { to: learner.id }],
    log: [replica.log.bind(replica), { level: 'info', kind: 'note', message: 'text', fields: { order: '17' } }],
    on: [(event, listener) => replica.on(event, listener).off(event, listener), listening],
    once: [(event, listener) => replica.once(event, listener).off(event, listener), listening],
    off: [replica.off.bind(replica), listening],
  };
  return { calls, neighbours: () => Promise.all([replica.submit(1), replica.sync()]) };
}

function unlessLastVoter(error: SynodError): void {
  if (!/(last|only) voter/.test(error.message)) throw error;
}

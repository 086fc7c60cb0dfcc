// A process that runs servers of one system from a built checkout, so that they can be killed. See cluster.mjs.
import { load } from './cluster.mjs';

const { checkout, system, config, servers } = JSON.parse(process.argv[2] ?? '');
const { loadCluster } = await load(checkout, 'cluster');

/** @type {Record<string, (options: { members: object[] }) => Promise<object>>} */
const starters = {
  async ledger(options) {
    const { startPaxosServer } = await load(checkout, 'paxos-server');
    // No round starts by itself, so local logs and queues stay as they are.
    return startPaxosServer({ ...options, cluster: await loadCluster(config), queueRounds: 'on-request' });
  },
  async registers(options) {
    const { startRegisterServer } = await load(checkout, 'register-server');
    const { loadRegisterConfig } = await load(checkout, 'tokens');
    return startRegisterServer({ ...options, config: await loadRegisterConfig(config) });
  },
  async replica(options) {
    const { startReplica } = await load(checkout, 'replica');
    /** @type {object[]} */
    const applied = [];
    /** @type {(command: { refuse?: string }, context: { height: number }) => number} */
    const apply = (command, { height }) => {
      applied.push({ height, command });
      if (command.refuse) throw new Error(command.refuse);
      return applied.length;
    };
    const replica = await startReplica({ ...options, cluster: 'fixture', servers: options.members, apply });
    return {
      stop: () => replica.stop(),
      /** @param {unknown} command */
      submit: (command) => replica.submit(command).catch((/** @type {Error} */ { message }) => message),
      applied: () => replica.sync().then(() => applied),
    };
  },
};

const running = new Map();
for (const options of servers) running.set(options.id, await starters[system]?.({ ...options, console: false }));
process.on('message', async ({ id, method, argument }) => {
  process.send?.({ result: await running.get(id)[method](argument) });
});
process.on('disconnect', () => process.exit());
process.send?.({});

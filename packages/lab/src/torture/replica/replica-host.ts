// An application that embeds a replica through its public API: one server of `synod torture replica` or e2e/network.
import { openSync, writeSync } from 'node:fs';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { startReplica, SynodError } from '@synod/replica';
import { exitCodeOf } from '@synod/server';
import { applyLogLine } from './audit.js';
import type { HostAnswer, HostCalls, HostOptions } from './host-protocol.js';
import { KeyValueStore, type Receipt, type Write } from './key-value-store.js';

/** So few commands that a server which was down for a second or two needs a snapshot. */
const snapshotEvery = 50;
/** The minimum, so that a server without a majority refuses commands before its fault is healed. */
const quorumTimeoutMs = 2000;

const { values: flags } = parseArgs({
  options: {
    options: { type: 'string' },
    data: { type: 'string' },
    links: { type: 'string' },
    replacement: { type: 'boolean' },
    failpoint: { type: 'string', multiple: true },
  },
});
const { host = '127.0.0.1', port, applyLog, ...options } = JSON.parse(flags.options!) as HostOptions;
const faults = { allowFaults: true, failpoints: flags.failpoint, links: flags.links as 'none' | undefined };
const log = openSync(applyLog, 'a');
const store = new KeyValueStore();
let restores = 0;

const replica = await startReplica<Write, Receipt>({
  ...{ quorumTimeoutMs, ...options, ...faults, cluster: 'torture', dataDirectory: flags.data!, snapshotEvery },
  replacement: flags.replacement,
  apply(write, position) {
    const receipt = store.apply(write, position);
    writeSync(log, applyLogLine({ server: options.id, value: write.value, ...receipt }));
    return receipt;
  },
  snapshot: () => store.snapshot(),
  restore: (data) => store.restore(data).then(() => void restores++),
}).catch(exit);
const restoresAtStart = restores;

const calls: HostCalls = {
  write: ({ write, ...limits }) => replica.submit(write, limits),
  read: (limits) => replica.sync(limits).then(() => store.state),
  add: (server) => replica.addServer(server),
  remove: (server) => replica.removeServer(server),
  report: async () => ({ status: replica.status(), state: store.state, installed: restores - restoresAtStart }),
};

async function answer(name: keyof HostCalls, argument: unknown): Promise<HostAnswer> {
  try {
    return { result: await calls[name](argument as never) };
  } catch (error) {
    if (!(error instanceof SynodError)) return exit(error);
    return { error: { code: error.code, message: error.message, definite: error.definite } };
  }
}

/** Ends the process with the exit code of a Synod server, and the cause on stderr. */
function exit(error: unknown): never {
  if (error === undefined) process.exit(0);
  writeSync(2, `${error instanceof SynodError ? `${error.code}: ${error.message}` : (error as Error).stack}\n`);
  process.exit(exitCodeOf(error));
}

createServer((request, response) => {
  json(request).then(
    async (argument) => response.end(JSON.stringify(await answer(request.url!.slice(1) as keyof HostCalls, argument))),
    () => response.destroy(),
  );
}).listen(port, host);
process.on('SIGTERM', () => void replica.stop());

const failure = await replica.ended;
await replica.stop();
exit(failure);

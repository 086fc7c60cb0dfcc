// Three servers of a built checkout on given data directories, and those directories as one compressed file.
import { execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { gunzipSync, gzipSync } from 'node:zlib';
import { until } from '@synod/kernel/testing';

/** @typedef {{ id: string, address: string, admin: string }} Member */
/** @typedef {Awaited<ReturnType<typeof startCluster>>} Cluster */

export const ids = ['S1', 'S2', 'S3'];

/** Imports `@synod/<name>` as built in `checkout`. @param {string} checkout @param {string} name */
export function load(checkout, name) {
  return import(pathToFileURL(createRequire(join(checkout, 'package.json')).resolve(`@synod/${name}`)).href);
}

/**
 * Starts S1, S2 and S3 on `<directory>/data/<id>` and free ports, in one process, and waits until all are ready.
 *
 * @param {object} options
 * @param {string} options.checkout
 * @param {string} options.directory
 * @param {string} options.system a key of `systems`
 * @param {(servers: Member[]) => Record<string, object>} options.files the configuration files, by name
 * @param {string} [options.replacedAt] where S3 listens since it was replaced; its peers have that on their disks
 * @param {boolean} [options.replace] S3 is empty, and is given its place at `replacedAt` now
 * @param {boolean} [options.joins] S3 was removed, and starts with `join`
 */
export async function startCluster({ checkout, directory, system, files, replacedAt, replace = false, joins = false }) {
  const [{ freeAddresses }, { connect }] = await Promise.all([load(checkout, 'cluster'), load(checkout, 'client')]);
  const free = await freeAddresses(2 * ids.length);
  const members = ids.map((id, i) => ({ id, address: free[2 * i], admin: free[2 * i + 1] }));
  for (const [name, content] of Object.entries(files(members))) {
    writeFileSync(join(directory, name), JSON.stringify(content));
  }
  const servers = ids.map((id) => ({
    id,
    members,
    dataDirectory: join(directory, 'data', id),
    ...(id === 'S3' && replacedAt && { listen: replacedAt, replacement: replace }),
    ...(id === 'S3' && joins && { ...members[2], join: [members[0]?.address] }),
  }));

  if (replacedAt) await until(() => isFree(replacedAt), `${replacedAt} is free`); // another test run may hold it

  // S3 starts first: if its address is taken after all, nobody dials it.
  const task = { checkout, system, config: join(directory, 'cluster.yaml'), servers: servers.toReversed() };
  const host = fork(new URL('host.mjs', import.meta.url), [JSON.stringify(task)], { execArgv: [], silent: true });
  let stderr = '';
  host.stderr?.on('data', (text) => (stderr += text));
  const closed = once(host, 'close');
  const failed = closed.then(() => Promise.reject(new Error(`the servers ended: ${stderr}`)));
  const answer = async () => (await Promise.race([once(host, 'message'), failed]))[0].result;
  /** @type {import('@synod/client').SynodClient} */
  const client = connect({
    servers: members.map(({ id, address }) => ({ id, address: (id === 'S3' && replacedAt) || address })),
    timeoutMs: 60_000,
  });
  const cluster = {
    client,
    /**
     * Calls a method of a server in its process; one call at a time.
     *
     * @type {(id: string, method: string, argument?: unknown) => Promise<unknown>}
     */
    call: (id, method, argument) => (host.send({ id, method, argument }), answer()),
    async kill() {
      client.close();
      host.kill('SIGKILL');
      await closed;
    },
    async stop() {
      client.close();
      for (const id of ids) await cluster.call(id, 'stop');
      await cluster.kill();
    },
  };
  try {
    await answer();
    if (replace) {
      const command = ['cluster', 'replace', 'S3', replacedAt, '--connect', members[0]?.address];
      await promisify(execFile)(process.execPath, [join(checkout, 'node_modules/.bin/synod'), ...command]);
    }
    for (const { id, admin } of members) {
      const health = () => Promise.race([fetch(`http://${admin}/health`), failed]);
      await until(async () => (await health()).ok, `${id} is ready`);
    }
    return cluster;
  } catch (error) {
    await cluster.kill();
    throw error;
  }
}

/** @param {string} address @returns {Promise<boolean>} */
function isFree(address) {
  const [host, port] = address.split(':');
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(Number(port), host, () => server.close(() => resolve(true)));
  });
}

/** The files below `directory`, without text logs, which name the machine. @param {string} directory */
export function pack(directory) {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => statSync(join(directory, path)).isFile() && !/(server\.log|LOG|LOG\.old)$/.test(path))
    .sort()
    .map((path) => [path, readFileSync(join(directory, path), 'base64')]);
  return gzipSync(JSON.stringify(Object.fromEntries(files)), { level: 9 });
}

/** @param {Buffer} packed @param {string} directory */
export function unpack(packed, directory) {
  for (const [path, content] of Object.entries(JSON.parse(gunzipSync(packed).toString()))) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), content, 'base64');
  }
}

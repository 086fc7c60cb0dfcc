// Three servers of a built checkout on given data directories, and those directories as one compressed file.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { gunzipSync, gzipSync } from 'node:zlib';
import { until } from '@synod/kernel/testing';
import { startHost } from './host.mjs';

/** @typedef {{ id: string, address: string, admin: string }} Member */
/** @typedef {Awaited<ReturnType<typeof startCluster>>} Cluster */

export const ids = ['S1', 'S2', 'S3'];

/** Imports `@synod/<name>` as built in `checkout`. @param {string} checkout @param {string} name */
export function load(checkout, name) {
  return import(pathToFileURL(createRequire(join(checkout, 'package.json')).resolve(`@synod/${name}`)).href);
}

/**
 * Runs the command `synod` of a built checkout, and resolves to what it printed.
 *
 * @param {{ checkout: string, directory: string }} place
 * @param {string[]} args
 */
export async function synod({ checkout, directory }, ...args) {
  const program = join(checkout, 'apps/cli/bin/synod.js');
  return (await promisify(execFile)(process.execPath, [program, ...args], { cwd: directory })).stdout;
}

/**
 * Writes a system's configuration files for S1, S2 and S3 on free ports.
 *
 * @param {{ checkout: string, directory: string, files: (servers: Member[]) => Record<string, object> }} options
 * @returns {Promise<Member[]>}
 */
export async function configure({ checkout, directory, files }) {
  const free = await (await load(checkout, 'cluster')).freeAddresses(2 * ids.length);
  const members = ids.map((id, i) => ({ id, address: free[2 * i], admin: free[2 * i + 1] }));
  for (const [name, content] of Object.entries(files(members))) {
    writeFileSync(join(directory, name), JSON.stringify(content));
  }
  return members;
}

/**
 * Restores a backup into `<directory>/data/<id>` for every server.
 *
 * @param {Parameters<typeof configure>[0]} options
 * @param {string} file
 */
export async function restore(options, file) {
  await configure(options);
  for (const id of ids) {
    await synod(options, 'restore', file, '--config', 'cluster.yaml', '--id', id, '--data', join('data', id));
  }
}

/**
 * Starts S1, S2 and S3 on `<directory>/data/<id>` and free ports, and waits until all are ready.
 *
 * @param {object} options
 * @param {string} options.checkout
 * @param {string} options.directory
 * @param {string} options.system a key of `systems`
 * @param {(servers: Member[]) => Record<string, object>} options.files the configuration files, by name
 * @param {string} [options.replacedAt] where S3 listens since it was replaced; its peers have that on their disks
 * @param {boolean} [options.replace] S3 is empty, and is given its place at `replacedAt` now
 * @param {boolean} [options.joins] S3 was removed, and starts with `join`
 * @param {boolean} [options.isFirstPhase] the system `versions` runs its first version
 * @param {boolean} [options.separate] each server gets a process of its own, which `restart` needs
 */
export async function startCluster(options) {
  const { checkout, directory, system, replacedAt, replace, joins, isFirstPhase, separate } = options;
  const members = await configure(options);
  const servers = members.map((member) => ({
    id: member.id,
    members,
    dataDirectory: join(directory, 'data', member.id),
    ...(member.id === 'S3' && replacedAt && { listen: replacedAt, replacement: replace ?? false }),
    ...(member.id === 'S3' && joins && { ...member, join: [members[0]?.address] }),
  }));

  if (replacedAt) await until(() => isFree(replacedAt), `${replacedAt} is free`); // another test run may hold it

  /** @type {Record<string, ReturnType<typeof startHost>>} */
  const hosts = {};
  /** @type {(build: string, group: typeof servers) => Promise<unknown>} */
  const launch = (build, group) => {
    const common = { checkout: build, system, isFirstPhase, config: join(directory, 'cluster.yaml'), console: false };
    const host = startHost(
      new URL('servers.mjs', import.meta.url),
      group.map((server) => ({ ...server, ...common })),
    );
    for (const { id } of group) hosts[id] = host;
    return host.started;
  };
  const hostOf = (/** @type {string} */ id) => hosts[id] ?? assert.fail(`there is no server ${id}`);
  const untilReady = async () => {
    for (const { id, admin } of members) {
      const health = () => hostOf(id).process.whileRunning(fetch(`http://${admin}/health`));
      await until(async () => (await health()).ok, `${id} is ready`);
    }
    // A register server is ready with a majority, but never gets a write that ended while its link was down.
    if (system === 'registers') await untilLinked(client);
  };
  /** @type {import('@synod/client').SynodClient} */
  const client = (await load(checkout, 'client')).connect({
    servers: members.map(({ id, address }) => ({ id, address: (id === 'S3' && replacedAt) || address })),
    timeoutMs: 60_000,
  });
  const cluster = {
    client,
    /** Runs the command `synod` beside the configuration files. */
    synod: (/** @type {string[]} */ ...args) => synod(options, ...args),
    addressOf: (/** @type {string} */ id) => members.find((member) => member.id === id)?.address ?? '',
    /**
     * Calls a method of a server in its process; one call at a time for each process.
     *
     * @type {(id: string, method: string, argument?: unknown) => Promise<unknown>}
     */
    call: (id, method, argument) => hostOf(id).call(id, method, argument),
    /**
     * Stops a server in order, awaits `meanwhile`, and starts the server again from the checkout `build`.
     *
     * @type {(id: string, build: string, meanwhile: () => Promise<void>) => Promise<void>}
     */
    async restart(id, build, meanwhile) {
      await cluster.call(id, 'stop');
      await hostOf(id).process.kill();
      await meanwhile();
      const group = servers.filter((server) => server.id === id);
      await launch(build, group);
      await untilReady();
    },
    async kill() {
      client.close();
      await Promise.all(Object.values(hosts).map((host) => host.process.kill()));
    },
    async stop() {
      client.close();
      for (const id of ids) await cluster.call(id, 'stop');
      await cluster.kill();
    },
  };
  try {
    // S3 starts first: if its address is taken after all, nobody dials it.
    const groups = separate ? servers.map((server) => [server]) : [servers.toReversed()];
    await Promise.all(groups.map((group) => launch(checkout, group)));
    if (replace && replacedAt)
      await synod(options, 'cluster', 'replace', 'S3', replacedAt, '--connect', cluster.addressOf('S1'));
    await untilReady();
    return cluster;
  } catch (error) {
    await cluster.kill();
    throw error;
  }
}

/** Waits until each register server has a link to all its peers. @param {import('@synod/client').SynodClient} client */
async function untilLinked(client) {
  for (const id of ids) {
    const isLinked = async () => (await client.registers.status(id)).peers.every(({ linked }) => linked);
    await until(isLinked, `${id} is linked to its peers`);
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

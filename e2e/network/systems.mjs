// The three systems on the hosts: how a server is started, and what a client does with exactly that server.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { callHost } from '@synod/lab/internal/replica-calls';
import { ServerConnection } from '@synod/transport/client';
import { nameOf } from './hosts.mjs';

/**
 * @typedef {object} System
 * @property {string} name
 * @property {number} [adminPort]
 * @property {(id: string) => string[]} args The arguments of `node` that run this server.
 * @property {(id: string) => Promise<unknown>} operate One operation that needs a majority. Rejects unless it succeeds.
 */

export const ids = ['S1', 'S2', 'S3'];
const limits = { timeoutMs: 2000 };
/** @param {string} path */
const source = (path) => fileURLToPath(new URL(path, import.meta.url));
/** @param {number} port */
const serversAt = (port) => ids.map((id) => ({ id, address: `${nameOf(id)}:${port}` }));

/** @type {(directory: string, name: string) => { ca: string, cert: string, key: string }} */
function tlsOf(directory, name) {
  const pem = (/** @type {string} */ file) => readFileSync(join(directory, 'certs', file), 'utf8');
  return { ca: pem('ca.pem'), cert: pem(`${name}.pem`), key: pem(`${name}.key`) };
}

/**
 * What the two ready-made servers share.
 *
 * @param {string} directory
 * @param {{ name: string, command: string, port: number, content: object }} server
 */
function readyMade(directory, { name, command, port, content }) {
  const config = join(directory, `${name}.yaml`);
  const tls = { ca: 'certs/ca.pem', cert: 'certs/{id}.pem', key: 'certs/{id}.key' };
  const servers = serversAt(port);
  writeFileSync(config, JSON.stringify({ cluster: name, servers, tls, ...content }));
  const connections = servers.map(({ address }) => new ServerConnection(address, { tls: tlsOf(directory, 'client') }));
  for (const [i, id] of ids.entries()) connections[i]?.means(id);
  const adminPort = port + 1000;
  return {
    name,
    adminPort,
    at: (/** @type {string} */ id) => /** @type {ServerConnection} */ (connections[ids.indexOf(id)]),
    args: (/** @type {string} */ id) => [
      ...[source(`../../bin/${command}.js`), '--config', config, '--id', id, '--data', join(directory, name, id)],
      ...['--listen', `0.0.0.0:${port}`, '--admin', `0.0.0.0:${adminPort}`],
    ],
  };
}

/**
 * Reads and writes one register in turn at each server, and appends what happens to `<name>.jsonl`.
 *
 * @param {string} directory
 * @param {string} name
 * @param {(id: string) => Promise<unknown>} read
 * @param {(id: string, value: string) => Promise<unknown>} write
 * @returns {System['operate']}
 */
export function recorded(directory, name, read, write) {
  let operations = 0;
  /** @type {Record<string, boolean>} */
  const writes = {};
  return async (id) => {
    const client = ++operations;
    const value = (writes[id] = !writes[id]) ? `v${client}` : null;
    const record = (/** @type {string} */ type, /** @type {unknown} */ seen = value) => {
      const time = Math.round(performance.now() * 1e6);
      const event = { process: client, type, f: value ? 'write' : 'read', key: 'key', value: seen, time };
      appendFileSync(join(directory, `${name}.jsonl`), `${JSON.stringify(event)}\n`);
    };
    record('invoke');
    try {
      record('ok', value ? await write(id, value).then(() => value) : await read(id));
    } catch (error) {
      record(/** @type {{ definite?: boolean }} */ (error).definite ? 'fail' : 'info');
      throw error;
    }
  };
}

/** @type {(directory: string) => System} */
export function registers(directory) {
  const content = { registers: [{ key: 'key', writer: 'any', readers: ids }] };
  const { at, ...server } = readyMade(directory, {
    name: 'registers',
    command: 'synod-register-server',
    port: 7001,
    content,
  });
  const read = async (/** @type {string} */ id) => {
    const { value } = await at(id).registers.read('key', limits);
    return value ? Buffer.from(value).toString() : null;
  };
  return {
    ...server,
    operate: recorded(directory, 'registers', read, (id, value) =>
      at(id).registers.write('key', Buffer.from(value), limits),
    ),
  };
}

/** @type {(directory: string) => System} */
export function replica(directory) {
  const [port, httpPort] = [7002, 9002];
  return {
    name: 'replica',
    args: (id) => {
      const options = {
        ...{ id, servers: serversAt(port), listen: `0.0.0.0:${port}`, tls: tlsOf(directory, id), console: true },
        ...{ host: '0.0.0.0', port: httpPort, applyLog: join(directory, 'replica-applied.jsonl') },
        quorumTimeoutMs: 60_000, // the library's default, so that an isolated server keeps trying
      };
      const program = fileURLToPath(import.meta.resolve('@synod/lab/replica-host'));
      return [program, '--data', join(directory, 'replica', id), '--options', JSON.stringify(options)];
    },
    operate: recorded(
      directory,
      'replica',
      async (id) => (await callHost(httpPort, 'read', limits, nameOf(id))).values['key'] ?? null,
      (id, value) => callHost(httpPort, 'write', { write: { key: 'key', value }, ...limits }, nameOf(id)),
    ),
  };
}

/**
 * Each server's account pays 1 to the next one. A transfer is repeated with its id until it is committed.
 *
 * @param {string} directory
 * @returns {System & { isBalanced: (id: string) => Promise<boolean> }}
 */
export function ledger(directory) {
  const initial = 1_000_000;
  const content = { ledger: { initial } };
  const { at, ...server } = readyMade(directory, {
    name: 'ledger',
    command: 'synod-paxos-server',
    port: 7003,
    content,
  });
  const paid = new Map(ids.map((id) => [id, 0]));
  const paidBy = (/** @type {string} */ id) => paid.get(id) ?? 0;
  /** @type {(id: string, step: number) => string} */
  const neighbour = (id, step) => ids.at((ids.indexOf(id) + step) % ids.length) ?? id;
  return {
    ...server,
    async operate(from) {
      const transfer = { id: `${from}-${paidBy(from)}`, from, to: neighbour(from, 1), amount: 1n };
      const how = /** @type {const} */ ({ short: 'reject', durability: 'committed', gather: undefined });
      const outcome = await at(from).ledger.transfer({ type: 'transfer', transfer, ...how }, limits);
      if (!outcome.committed) throw new Error(`${transfer.id} is ${outcome.status}, and not committed`);
      paid.set(from, paidBy(from) + 1);
    },
    /** Whether this server's committed balances show every acknowledged transfer exactly once. */
    async isBalanced(id) {
      const { balances } = await at(id).ledger.balanceMap(limits);
      const expected = (/** @type {string} */ account) =>
        BigInt(initial - paidBy(account) + paidBy(neighbour(account, -1)));
      return (
        balances.length === ids.length && balances.every(({ account, committed }) => committed === expected(account))
      );
    },
  };
}

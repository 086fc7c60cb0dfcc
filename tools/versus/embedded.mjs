// Consensus libraries inside a program: Synod's replica, its key-value store, and hashicorp/raft. Each member is a process
// that makes its own load, so no client is measured.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { json, text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { withFailover } from './failover.mjs';
import { run } from './processes.mjs';

/**
 * @typedef {[string, ...string[]]} Command
 * @typedef {{ warmUp: number, seconds: number }} Times
 * @typedef {(measure: (times: Times) => Promise<object>) => Promise<unknown>} Use
 * @typedef {{ service: Subprocess, ask: (path: string, body?: unknown) => Promise<any> }} Member
 * @typedef {object} Contender
 * @property {number} servers
 * @property {number} [inFlight]
 * @property {'failover' | 'put' | 'lock'} [work] With `put` or `lock`, the members embed the key-value store.
 * @property {'leader' | 'follower' | 'none'} [busy] Which member blocks its event loop. If set, a follower submits.
 * @property {boolean} [tls] Whether the members use mutual TLS.
 * @property {string} [checkout] The build of Synod to measure.
 */

const here = fileURLToPath(new URL('.', import.meta.url));
/** Where Debian installs the sources of Go libraries. */
const goPath = '/usr/share/gocode';
const sliceMs = 100;
/** How long a busy leader is under load before the measurement begins. */
const handOverSeconds = 2;

/** @param {string} name The import path of a Go library. */
export const hasGoLibrary = (name) => existsSync(join(goPath, 'src', name));

/** @type {(contender: Contender, directory: string, use: Use) => Promise<unknown>} */
export async function withReplica(contender, directory, use) {
  const { servers, work, checkout = join(here, '../..') } = contender;
  const certs = contender.tls ? join(directory, 'certs') : '';
  const ids = Array.from({ length: servers }, (_, i) => `S${i + 1}`);
  if (certs) await run(process.execPath, [join(checkout, 'apps/cli/bin/synod.js'), 'certs', '--out', certs, ...ids]);
  /** @type {Command} */
  const program = [process.execPath, join(here, 'replica-member.mjs'), checkout, certs, work ?? ''];
  if (work !== 'failover') return withLoad(program, contender, directory, use);
  return withFailover(directory, use, async (data) => {
    const { roles, stop } = await startMembers(program, servers, data);
    const { leader, followers } = await roles();
    return { leader: leader.service, write: () => first(followers).ask('/write'), stop };
  });
}

/** @type {(contender: Contender, directory: string, use: Use) => Promise<unknown>} */
export async function withRaft(contender, directory, use) {
  const program = join(directory, 'raft-member');
  const env = ['GO111MODULE=off', `GOPATH=${goPath}`, 'CGO_ENABLED=0'];
  await run('env', [...env, 'go', 'build', '-o', program, join(here, 'raft-member.go')]);
  return withLoad([program], contender, directory, use);
}

/** @type {(program: Command, contender: Contender, directory: string, use: Use) => Promise<unknown>} */
async function withLoad(program, { servers, inFlight, busy }, directory, use) {
  const { roles, stop } = await startMembers(program, servers, directory);
  try {
    return await use(async (times) => {
      const { leader, followers } = await roles();
      const load = { inFlight, ...times };
      if (busy === undefined) return leader.ask('/load', load);
      if (busy === 'none') return first(followers).ask('/load', load);
      const blocked = busy === 'leader' ? leader : first(followers);
      const submitter = async () => first((await roles()).followers.filter((member) => member !== blocked));
      let member = await submitter();
      await blocked.ask('/block', sliceMs);
      if (busy === 'leader') {
        await member.ask('/load', { inFlight, warmUp: 0, seconds: handOverSeconds });
        member = await submitter(); // the former one may lead now, which would save it a hop
      }
      const figures = await member.ask('/load', load);
      await blocked.ask('/block', 0);
      return figures;
    });
  } finally {
    await stop();
  }
}

/**
 * Starts a cluster and resolves when it has committed a write.
 *
 * @param {Command} program The command of a member, with its first arguments.
 * @param {number} count
 * @param {string} directory
 */
async function startMembers([command, ...args], count, directory) {
  const all = await freeAddresses(2 * count);
  const addresses = all.slice(count);
  /** @type {Member[]} */
  const members = all.slice(0, count).map((control, i) => ({
    service: new Subprocess(command, [...args, control, join(directory, `m${i + 1}`), `${addresses[i]}`, ...addresses]),
    ask: async (path, body = null) => {
      const call = request(`http://${control}${path}`, { method: 'POST', agent: false }).end(JSON.stringify(body));
      const [response] = await once(call, 'response');
      if (response.statusCode !== 200) throw new Error(`${path} on member ${i + 1}: ${await text(response)}`);
      return json(response);
    },
  }));
  const stop = () => Promise.all(members.map(({ service }) => service.kill()));
  const findRoles = async () => {
    const leads = await Promise.all(members.map(({ ask }) => ask('/leads')));
    const leaders = members.filter((_, i) => leads[i]);
    if (leaders.length !== 1) return undefined;
    return { leader: first(leaders), followers: members.filter((_, i) => !leads[i]) };
  };
  const roles = () => until(findRoles, 'the members have one leader', { ignoreErrors: true });
  try {
    const ready = roles().then(({ leader }) => leader.ask('/write'));
    await Promise.all(members.map(({ service }) => service.whileRunning(ready)));
    return { roles, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** @param {Member[]} members */
function first([member]) {
  if (!member) throw new Error('this row needs at least three servers');
  return member;
}

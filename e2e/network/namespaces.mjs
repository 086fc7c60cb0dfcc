// How a test runs a scenario in namespaces of its own.
import { spawnSync } from 'node:child_process';
import { isolated } from './hosts.mjs';

export const limitMs = 600_000;
export const options = /** @type {const} */ ({ encoding: 'utf8', timeout: limitMs, killSignal: 'SIGKILL' });
export const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin:/sbin` };

/** @param {string[]} command */
export function inNamespaces(...command) {
  const [program = '', ...flags] = isolated;
  return spawnSync(program, [...flags, ...command], { ...options, env });
}

/**
 * Why a scenario cannot run here; undefined if it can.
 *
 * @returns {string | undefined}
 */
export function obstacle() {
  const { status, stderr, error } = inNamespaces(
    'sh',
    '-ec',
    `mount --no-mtab -t tmpfs tmpfs /run; ip netns add a; ip link add hub type bridge; ip link add port type veth
     nft 'table ip t { chain c { type filter hook input priority 0; ip saddr { 10.0.0.1, 10.0.0.2 } drop; }; }'`,
  );
  if (status === 0) return undefined;
  return `needs network namespaces, util-linux, iproute2 and nftables (${error?.message ?? stderr.split('\n')[0]})`;
}

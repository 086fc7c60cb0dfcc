// Hosts with names, on a bridge. This works only inside the namespaces that `isolated` makes: they hold the bridge, the
// hosts, the mounts and all processes, and the kernel removes them when the first process ends, however it ends.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';

/** The command that runs its arguments in new namespaces. Anybody but root needs a user namespace for that. */
export const isolated = [
  ...['setpriv', '--pdeathsig', 'KILL', 'unshare'],
  ...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']),
  ...['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'],
];

/** @type {(command: string, input?: string) => unknown} */
const run = (command, input) => execFileSync('sh', ['-ec', command], { input, stdio: 'pipe' });

/** @param {string} host */
export const nameOf = (host) => `${host.toLowerCase()}.synod.test`;

/** Makes the bridge, on which this process is 10.0.0.254, and replaces name resolution with a file in `directory`. */
export class Hosts {
  /** @type {Map<string, string>} */
  #addresses = new Map();
  #hostsFile;
  #made = 0;

  /**
   * @param {string} directory
   * @param {string} [nameServer] The IP address of a DNS server to ask in place of the file.
   */
  constructor(directory, nameServer) {
    if (process.pid !== 1 || Object.keys(networkInterfaces()).length > 0) {
      throw new Error(`this must run in namespaces of its own: ${isolated.join(' ')}`);
    }
    this.#hostsFile = join(directory, 'hosts');
    const files = {
      hosts: '',
      'nsswitch.conf': `hosts: ${nameServer ? 'dns' : 'files'}\n`,
      'resolv.conf': nameServer ? `nameserver ${nameServer}\n` : '',
    };
    for (const [name, text] of Object.entries(files)) {
      writeFileSync(join(directory, name), text);
      if (!existsSync(`/etc/${name}`)) continue;
      execFileSync('mount', ['--no-mtab', '--bind', join(directory, name), realpathSync(`/etc/${name}`)]);
    }
    run('mount --no-mtab -t tmpfs tmpfs /run'); // for `ip netns`
    mkdirSync('/run/netns');
    run('ip link set lo up; ip link add hub type bridge; ip address add 10.0.0.254/24 dev hub');
    run('ip link set hub address 02:00:00:00:00:fe up');
  }

  /**
   * Makes a host with an IP address that was never used. Its name does not resolve until `publish`.
   *
   * @param {string} host
   */
  add(host) {
    const n = ++this.#made;
    run(`ip netns add ${host}
      ip link add port${n} type veth peer name eth0 netns ${host}
      ip link set port${n} master hub up
      ip -n ${host} link set lo up
      ip -n ${host} link set eth0 up`);
    this.#assign(host, n);
  }

  /**
   * Gives a host a new IP address, as a new pod gets one. Packets to the old one vanish without an error.
   *
   * @param {string} host
   */
  move(host) {
    const old = this.#addresses.get(host);
    run(`ip -n ${host} address flush dev eth0`);
    this.#assign(host, ++this.#made);
    // The old address still answers ARP, or senders would get EHOSTUNREACH.
    const rules = `table ip moved { chain input { type filter hook input priority 0; ip daddr ${old} drop; }; }\n`;
    run(`ip netns exec ${host} nft -f -; ip -n ${host} address add ${old}/24 dev eth0`, rules);
  }

  /**
   * Exchanges the IP addresses of two hosts. Their names follow only at `publish`.
   *
   * @param {string} one
   * @param {string} other
   */
  swap(one, other) {
    const swapped = new Map([
      [one, this.#addresses.get(other) ?? ''],
      [other, this.#addresses.get(one) ?? ''],
    ]);
    for (const [host, address] of swapped) {
      this.#addresses.set(host, address);
      run(`ip -n ${host} address flush dev eth0; ip -n ${host} address add ${address}/24 dev eth0`);
    }
    run('ip neighbour flush all; ip -all netns exec ip neighbour flush all');
  }

  /** @param {string} host */
  addressOf(host) {
    return this.#addresses.get(host);
  }

  /** Makes every name resolve to its host's current address. */
  publish() {
    const lines = [...this.#addresses].map(([host, address]) => `${address} ${nameOf(host)}\n`);
    // In place and never shorter, so that no lookup sees an empty file.
    writeFileSync(this.#hostsFile, lines.join(''), { flag: 'r+' });
  }

  /**
   * Drops what the other hosts send to this one, and with `both` what it sends to them. Clients still reach it.
   *
   * @param {string} host
   * @param {'inbound' | 'both'} direction
   */
  isolate(host, direction) {
    const others = this.#othersThan(host);
    const input = `ip saddr ${others}`;
    this.#drop(host, direction === 'both' ? { input, output: `ip daddr ${others}` } : { input });
  }

  /**
   * Drops every packet to and from a host, also those of clients.
   *
   * @param {string} host
   */
  vanish(host) {
    this.#drop(host, { input: '', output: '' });
  }

  /**
   * Drops, at random, a share of what the other hosts send to this one. Clients lose nothing.
   *
   * @param {string} host
   * @param {number} percent
   */
  lose(host, percent) {
    this.#drop(host, { input: `ip saddr ${this.#othersThan(host)} numgen random mod 100 < ${percent}` });
  }

  /** Undoes `isolate`, `vanish` or `lose`. @param {string} host */
  heal(host) {
    run(`ip netns exec ${host} nft delete table ip partition`);
  }

  /** The addresses of the other hosts, as a set of nftables. @param {string} host */
  #othersThan(host) {
    const others = [...this.#addresses].filter(([other]) => other !== host).map(([, address]) => address);
    return `{ ${others.join(', ')} }`;
  }

  /**
   * @param {string} host
   * @param {{ input: string, output?: string }} matches For each hook of nftables, the packets to drop.
   */
  #drop(host, matches) {
    const chains = Object.entries(matches).map(
      ([hook, match]) => `chain ${hook} { type filter hook ${hook} priority 0; ${match} drop; }\n`,
    );
    run(`ip netns exec ${host} nft -f -`, `table ip partition {\n${chains.join('')}}\n`);
  }

  /** @type {(host: string, n: number) => void} */
  #assign(host, n) {
    this.#addresses.set(host, `10.0.0.${n}`);
    run(`ip -n ${host} address add 10.0.0.${n}/24 dev eth0`);
  }
}

// Where identical instances run, and how they find each other.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddresses } from '@synod/cluster';
import { Subprocess } from '@synod/server/internal/subprocess';
import { Hosts, nameOf } from './hosts.mjs';

/**
 * @typedef {object} Place
 * @property {string} address
 * @property {string} client
 * @property {string} admin
 * @property {string[]} prefix The command that runs its arguments there.
 * @property {() => void} [vanish] From now on, packets to it get no answer.
 *
 * @typedef {object} Places
 * @property {() => Promise<Place>} make Returns addresses that were never used.
 * @property {(places: Place[]) => string} publish Returns the value of `--discover`.
 */

/** Free ports. Each instance keeps the list of its start, which soon goes stale. @type {Places} */
export const loopback = {
  async make() {
    const [address = '', client = '', admin = ''] = await freeAddresses(3);
    return { address, client, admin, prefix: [] };
  },
  publish: (places) => places.map(({ address }) => address).join(','),
};

/** A host for each instance, and one name in dnsmasq for all. Needs `isolated`. @type {(directory: string) => Places} */
export function namespaces(directory) {
  const [nameServer, service, records] = ['10.0.0.254', nameOf('peers'), join(directory, 'records')];
  const hosts = new Hosts(directory, nameServer);
  const flags = ['--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--no-hosts', `--local=/${service}/`];
  /** @type {Subprocess | undefined} */
  let dnsmasq;
  let made = 0;
  return {
    async make() {
      const host = `host${++made}`;
      hosts.add(host);
      const ip = hosts.addressOf(host);
      const prefix = ['ip', 'netns', 'exec', host];
      return {
        address: `${ip}:7001`,
        client: `${ip}:2379`,
        admin: `${ip}:8001`,
        prefix,
        vanish: () => hosts.move(host),
      };
    },
    publish(places) {
      writeFileSync(records, places.map(({ address }) => `${address.split(':')[0]} ${service}\n`).join(''));
      dnsmasq?.child.kill('SIGHUP');
      dnsmasq ??= new Subprocess('dnsmasq', [...flags, `--listen-address=${nameServer}`, `--addn-hosts=${records}`]);
      void dnsmasq.ended.then((reason) => Promise.reject(new Error(`dnsmasq has ended: ${reason}`)));
      return `${service}:7001`;
    },
  };
}

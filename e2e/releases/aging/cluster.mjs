// What the operator knows about an aging cluster, and the configuration files and flags that follow from it.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddresses } from '@synod/cluster';
import { stringify } from 'yaml';
import { CheckingWriter } from '../checking-writer.mjs';
import { Operator } from '../operator.mjs';
import { addressIn, ledgerWords, registerWords, storeWords } from '../words.mjs';

/** @typedef {keyof typeof systems} System */
/** @typedef {{ system: System, size: number, usesTls: boolean }} Traits */

export const systems = {
  ledger: { program: 'paxos-server', words: ledgerWords },
  registers: { program: 'register-server', words: registerWords },
  store: { program: 'kv-server', words: storeWords },
};

/** The ids that a cluster can ever have. A ledger keeps those with which it began. */
const allIds = ['S1', 'S2', 'S3', 'S4', 'S5', 'S6'];

export class Cluster {
  /** The member that stays down while the cluster changes. @type {string | undefined} */
  sleeper;
  /** Whether the members were the founders when the sleeper stopped, so that it may have seen no change. */
  hasSleptSinceFounding = false;
  /** The peer addresses in the file with which the sleeper last ran. @type {string[]} */
  outdatedAddresses = [];
  /** The servers whose runbooks differ because they were replaced. @type {Set<string>} */
  replaced = new Set();
  /** The servers that have the flag `--listen`, which they keep. @type {Set<string>} */
  listening = new Set();
  /** @type {Map<string, string>} */
  peers = new Map();
  /** @type {Map<string, string>} */
  clients = new Map();
  /** The last peer address that each server has left, unless it is in use again. @type {Map<string, string>} */
  leftAddresses = new Map();
  /** The data directory of each server. @type {Map<string, string>} */
  disks = new Map();
  /** The words that the last check has found at every running server. @type {import('../words.mjs').Counts} */
  checked = new Map();
  /** Every address that a server has or has had. @type {Set<string>} */
  #givenAddresses = new Set();
  #pathCount = 0;

  /** @param {string} folder @param {Traits} traits */
  constructor(folder, { system, size, usesTls }) {
    this.folder = folder;
    this.system = system;
    this.members = allIds.slice(0, size);
    /** The members at the start, or at the last restore. */
    this.founders = [...this.members];
    this.ids = system === 'ledger' ? this.members : allIds;
    /** The replica sets of the registers that not all members hold. The first server of `single` is its writer. */
    this.layout = { shared: this.members.slice(0, 3), single: this.members.slice(-3) };
    this.operator = new Operator(folder, systems[system].program);
    this.operator.usesTls = usesTls;
    this.access = { peers: this.peers, clients: this.clients, tls: usesTls ? () => this.#adminFiles() : undefined };
    const lanes = system === 'ledger' ? this.members : ['all', 'shared', 'single'];
    this.writer = new CheckingWriter(() => systems[system].words(this.access), lanes);
  }

  /** The members that run between two steps. */
  get awake() {
    return this.members.filter((id) => id !== this.sleeper);
  }

  get hasFoundersAsMembers() {
    return this.members.toSorted().join() === this.founders.toSorted().join();
  }

  /** Each token with its replica set, whose first server is its writer. */
  get tokens() {
    return [
      { token: '101', replicas: this.layout.shared },
      { token: '102', replicas: this.layout.single },
      { token: '103', replicas: this.members },
    ];
  }

  /** The lanes that cannot be written, because the sleeper is their home or their only writer. */
  get blockedLanes() {
    if (this.sleeper === undefined) return [];
    if (this.system === 'ledger') return [this.sleeper];
    return this.system === 'registers' && this.layout.single[0] === this.sleeper ? ['single'] : [];
  }

  /** The register servers that hold the words of a lane. @param {string} lane */
  replicasOf(lane) {
    return lane === 'shared' || lane === 'single' ? this.layout[lane] : this.members;
  }

  /** Whether a server runs, and every replica set keeps a majority without it. @param {string} id */
  canSpare(id) {
    const sets = this.system === 'registers' ? [this.members, ...Object.values(this.layout)] : [this.members];
    const others = this.awake.filter((other) => other !== id);
    const keepsMajorities = sets.every((set) => set.filter((one) => others.includes(one)).length > set.length / 2);
    return this.awake.includes(id) && keepsMajorities;
  }

  /** @param {string} id */
  addressOf(id) {
    return addressIn(this.peers, id);
  }

  /** @param {string} id */
  diskOf(id) {
    return this.disks.get(id) ?? assert.fail(`${id} has no disk`);
  }

  /** A path in the cluster's folder that was never used. @param {string} name */
  newPath(name) {
    this.#pathCount++;
    return `${name}-${this.#pathCount}`;
  }

  /** @param {string} id */
  giveEmptyDisk(id) {
    this.disks.set(id, this.newPath(id));
  }

  /** @param {string} id @param {string} [formerOwner] a server whose left address it gets, instead of an unused one */
  async giveNewAddress(id, formerOwner) {
    const address =
      formerOwner === undefined ? await this.#unusedAddress() : addressIn(this.leftAddresses, formerOwner);
    if (formerOwner !== undefined) this.leftAddresses.delete(formerOwner);
    const left = this.peers.get(id);
    if (left !== undefined) this.leftAddresses.set(id, left);
    this.peers.set(id, address);
  }

  /** @param {string} id */
  async giveClientAddress(id) {
    this.clients.set(id, await this.#unusedAddress());
  }

  /** @param {string} id */
  hasCertificate(id) {
    return existsSync(join(this.folder, 'certs', `${id}.pem`));
  }

  /** Writes `NAME.yaml`, and for registers the token scheme that it names. */
  writeConfig(name = 'cluster') {
    /** @type {Record<string, unknown>} */
    const config = { cluster: 'aging', servers: this.members.map((id) => ({ id, address: this.addressOf(id) })) };
    if (this.operator.usesTls) config['tls'] = { ca: 'certs/ca.pem', cert: 'certs/{id}.pem', key: 'certs/{id}.key' };
    if (this.system === 'ledger') config['ledger'] = { initial: 1_000_000 };
    if (this.system === 'registers') {
      config['registers'] = [
        { key: 'all/*', writer: 'any', readers: this.members },
        { key: 'shared/*', writer: 'any', readers: this.layout.shared },
        { key: 'single/*', writer: this.layout.single[0], readers: this.layout.single },
      ];
      config['tokens'] = `${name}-tokens.yaml`;
      writeFileSync(join(this.folder, `${name}-tokens.yaml`), stringify(this.#tokenScheme()));
    }
    writeFileSync(join(this.folder, `${name}.yaml`), stringify(config));
  }

  /** Starts servers side by side, and waits until they listen. @param {string[]} ids */
  async start(ids, { config = 'cluster.yaml', flags = /** @type {string[]} */ ([]) } = {}) {
    for (const id of ids) {
      const own = ['--config', config, '--id', id, '--data', this.diskOf(id)];
      if (this.listening.has(id)) own.push('--listen', this.addressOf(id));
      if (this.system === 'store') own.push('--client', addressIn(this.clients, id));
      this.operator.start(id, [...own, ...flags]);
    }
    for (const id of ids) await this.operator.untilLogged(id, 'server-started');
  }

  #tokenScheme() {
    return this.tokens.map(({ token, replicas }) => {
      const [writer, ...readers] = replicas.map((id) => this.addressOf(id));
      return { token, writer, readers };
    });
  }

  /**
   * An address that no server has ever had. A port is reserved only for a while, so one that a server has left, or whose
   * server is down, can be found free again. Only a step may decide to reuse an address, or it could not be repeated.
   */
  async #unusedAddress() {
    for (;;) {
      const [address] = await freeAddresses(1);
      if (address === undefined || this.#givenAddresses.has(address)) continue;
      this.#givenAddresses.add(address);
      return address;
    }
  }

  #adminFiles() {
    const read = (/** @type {string} */ name) => readFileSync(join(this.folder, 'certs', name));
    return { ca: read('ca.pem'), cert: read('admin.pem'), key: read('admin.key') };
  }
}

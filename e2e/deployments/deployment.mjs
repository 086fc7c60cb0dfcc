// Instances of the example service under steady writes, and what a platform does to them.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { until } from '@synod/kernel/testing';
import { ReplicaConnection } from '@synod/rpc/client';
import { loopback } from '../network/places.mjs';
import { Service } from './service.mjs';

const synod = fileURLToPath(new URL('../../bin/synod.js', import.meta.url));
/** Between two writes to the deployment, on average. A rate for each instance would overload a small machine. */
const pauseMs = 100;

export class Deployment {
  /** The environment of the instances that start from now on. */
  settings = { CLUSTER: 'production', VOTERS: '3', FOUND: 'true' };
  /** Oldest first. @type {Service[]} */
  running = [];
  #directory = mkdtempSync(join(tmpdir(), 'synod-deployment-'));
  /**
   * Each key is written once, because a later write would hide the loss of an earlier one.
   *
   * @type {{ key: string, value: string, service: Service }[]}
   */
  #acknowledged = [];
  #writeCount = 0;
  #volumeCount = 0;

  /** @param {number} count */
  emptyVolumes(count) {
    return Array.from({ length: count }, () => {
      this.#volumeCount += 1;
      return join(this.#directory, `volume-${this.#volumeCount}`);
    });
  }

  /** Starts the service without a cluster. @param {string} volume */
  async launchAlone(volume) {
    return this.#add(new Service(volume, await loopback.make()));
  }

  /** Starts an instance on each volume, at a new address. @param {string[]} volumes */
  async launch(volumes) {
    const planned = await Promise.all(volumes.map(async (volume) => ({ volume, place: await loopback.make() })));
    const DISCOVER = loopback.publish([...this.running, ...planned].map(({ place }) => place));
    return planned.map(({ volume, place }) =>
      this.#add(new Service(volume, place, { ...this.settings, ADDRESS: place.address, DISCOVER })),
    );
  }

  /** Launches instances and, like a platform, waits for nothing but their readiness. @param {string[]} volumes */
  async start(volumes) {
    const services = await this.launch(volumes);
    await Promise.all(services.map((service) => service.ready()));
  }

  /** Stops instances at once, while they have open connections and get writes. @param {Service[]} services */
  async stop(services) {
    await Promise.all(services.map((service) => service.holdConnections()));
    await Promise.all(services.map((service) => service.stop()));
    this.#remove(services);
  }

  /** @param {Service[]} services */
  async kill(services) {
    await Promise.all(services.map((service) => service.process.kill()));
    this.#remove(services);
  }

  /** Replaces the instances one by one. Each new one is ready before an old one stops. */
  async rollWithSurge() {
    for (const old of this.running) {
      await this.start(this.emptyVolumes(1));
      await this.stop([old]);
    }
  }

  /** Starts as many instances again, and then stops all the old ones at once. */
  async switchBlueGreen() {
    const blue = this.running;
    await this.start(this.emptyVolumes(blue.length));
    await this.stop(blue);
  }

  /** The running instances by their role, after all changes of membership that are committed now. */
  async roles() {
    const oldest = this.running[0] ?? assert.fail('no instance is running');
    // A status is a local view, and an instance may still lack the blocks that have let another one become ready. It
    // could then name a voter at a former address. A linearizable read makes the instance catch up first.
    await oldest.notes();
    const connection = new ReplicaConnection(oldest.place.address, { useProxy: false });
    const { members } = await connection.status({ timeoutMs: 10_000 }).finally(() => connection.close());
    const addresses = members.filter(({ role }) => role === 'voter').map(({ address }) => address);
    const voters = this.running.filter(({ place }) => addresses.includes(place.address));
    const learners = this.running.filter((service) => !voters.includes(service));
    return { voters, learners };
  }

  /** Follows the manual for a lost majority, and resolves to the recovered volume. @param {string} volume */
  async recover(volume) {
    const cwd = mkdtempSync(join(this.#directory, 'recovery-'));
    const { address } = await loopback.make();
    const config = { cluster: this.settings.CLUSTER, servers: [{ id: 'R', address }] };
    writeFileSync(join(cwd, 'cluster.yaml'), JSON.stringify(config));
    const args = ['recover', volume, '--config', 'cluster.yaml', '--out', 'recovered', '--yes'];
    await promisify(execFile)(process.execPath, [synod, ...args], { cwd });
    return join(cwd, 'recovered', 'R');
  }

  /** Rejects unless every instance takes a new write, and has all acknowledged ones. @param {string} step */
  async assertIntactAfter(step) {
    assert.notEqual(this.running.length, 0);
    const earlierCount = this.#acknowledged.length;
    for (const service of this.running) {
      const hasWritten = () => this.#acknowledged.slice(earlierCount).some((write) => write.service === service);
      await service.process.whileRunning(until(hasWritten, `${service.volume} takes a write after ${step}`));
      const expected = [...this.#acknowledged];
      const notes = await service.notes();
      const found = new Map(notes.map(({ key, value }) => [key, value]));
      const lost = expected.filter(({ key, value }) => found.get(key) !== value).map(({ key }) => key);
      assert.deepEqual(lost, [], `${service.volume} lacks acknowledged writes after ${step}`);
    }
  }

  /** Expects none of the writes so far any more, and returns their keys. */
  forgetWrites() {
    return this.#acknowledged.splice(0).map(({ key }) => key);
  }

  async close() {
    await this.kill(this.running);
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }

  /** @param {Service} service */
  #add(service) {
    this.running = [...this.running, service];
    void this.#keepWriting(service);
    return service;
  }

  /** @param {Service[]} services */
  #remove(services) {
    this.running = this.running.filter((service) => !services.includes(service));
  }

  /** @param {Service} service */
  async #keepWriting(service) {
    while (this.running.includes(service)) {
      this.#writeCount += 1;
      const key = `/notes/${this.#writeCount}`;
      const value = `value ${this.#writeCount}`;
      // A write that failed may or may not have taken effect, so nothing is expected of it.
      const answer = await service.ask(key, { method: 'PUT', body: value }).catch(() => 'no answer');
      if (answer === 'saved') this.#acknowledged.push({ key, value, service });
      await sleep(pauseMs * this.running.length);
    }
  }
}

// The three places where the store can be, each as the options of `openKv`.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EmbeddedOptions, RemoteOptions } from '@synod/kv';
import { freeAddresses } from '@synod/server/testing';
import { hasEtcd, Servers, startEtcd } from './servers.js';

export interface Place {
  /** For each instance of an application. Embedded, the instances are the servers, so all of them must start. */
  readonly options: readonly (EmbeddedOptions | RemoteOptions)[];
  /** Where another program reaches the store. */
  readonly endpoints: readonly string[];
  close(): Promise<void>;
}

async function embedded(instances: number): Promise<Place> {
  const directory = await mkdtemp(join(tmpdir(), 'synod-kv-'));
  const addresses = await freeAddresses(2 * instances);
  const endpoints = addresses.splice(instances);
  const servers = addresses.map((address, i) => ({ id: `S${i + 1}`, address }));
  const options = servers.map(({ id }, i) => ({
    cluster: 'app',
    servers,
    id,
    dataDirectory: join(directory, id),
    client: endpoints[i],
  }));
  return { options, endpoints, close: () => rm(directory, { recursive: true, force: true }) };
}

function remote(instances: number, endpoints: readonly string[], close: () => Promise<void>): Place {
  return { options: Array.from({ length: instances }, () => ({ endpoints, timeoutMs: 60_000 })), endpoints, close };
}

async function onSynod(instances: number): Promise<Place> {
  const servers = await Servers.start(3);
  await servers.levelEnabled();
  return remote(instances, servers.endpoints, () => servers.close());
}

async function onEtcd(instances: number): Promise<Place> {
  const etcd = await startEtcd();
  return remote(instances, [`http://${etcd.endpoint}`], () => etcd.close());
}

export const places = [
  { name: 'embedded', start: embedded, isAvailable: true },
  { name: "on Synod's servers", start: onSynod, isAvailable: true },
  { name: 'on etcd (needs etcd)', start: onEtcd, isAvailable: hasEtcd },
];

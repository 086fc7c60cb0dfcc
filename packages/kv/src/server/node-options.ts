// Checks the options of an embedded store, and derives those of its replica. Importing this file does not load the
// server's code.
import { addressPattern } from '@synod/cluster/vocabulary';
import { SynodError, unknownOptionCheck } from '@synod/kernel';
import { jsonOf } from '@synod/kernel/internal/arguments';
import type { InstanceOptions } from '@synod/replica';
import { checkOptions, replicaOptionNames, usableOptions } from '@synod/replica/internal/check-options';
import { alone } from '@synod/server/internal/alone';
import { clusterOptionNames, defaults, embeddedOptionNames, memoryOptionNames } from '../protocol/options.js';
import type { EmbeddedOptions, MemoryOptions } from '../protocol/options.js';
import { commandCodec, format } from '../store/commands.js';

const knownOptions = { ...replicaOptionNames, ...embeddedOptionNames };
const warnOfUnknownOptions = unknownOptionCheck(process);
/** The options that are not passed on to the replica. */
const ownOptionNames = ['client', 'advertiseClient', 'clientCertificate', 'quotaBytes', 'keepRevisions'] as const;

export type NodeOptions = Omit<EmbeddedOptions, 'timeoutMs'> & Partial<InstanceOptions & MemoryOptions>;

/** Validates the options without touching the data directory or any port. Throws `SynodError` `config`. */
export function checkWithoutStart(options: NodeOptions): { readonly quorumTimeoutMs: number } {
  checkOwnOptions(options);
  const unused = (): never => {
    throw new SynodError('internal', 'the options were only to be checked');
  };
  const place = replicaOptionsOf(options, options.id ?? 'unnamed');
  return checkOptions(usableOptions({ ...place, apply: unused, snapshot: unused, restore: unused }));
}

export function checkOwnOptions(options: NodeOptions): void {
  const { client, advertiseClient, clientCertificate, tls } = options;
  const { quotaBytes = defaults.quotaBytes, keepRevisions = defaults.keepRevisions } = options;
  const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 1;
  const isAddress = (value: unknown): boolean => typeof value === 'string' && addressPattern.test(value);
  const demand = (name: keyof typeof options, holds: boolean, must: string): void => {
    if (holds || options[name] === undefined) return;
    throw new SynodError('config', `${name}: must ${must}, got ${jsonOf(options[name])}`);
  };
  demand('quotaBytes', isCount(quotaBytes), 'be a whole number of at least 1');
  demand('keepRevisions', isCount(keepRevisions) || keepRevisions === Infinity, 'be at least 1, or Infinity');
  demand('client', isAddress(String(client).replace(/:0$/, ':1')), 'be host:port, for example 127.0.0.1:2379');
  demand('advertiseClient', isAddress(advertiseClient), 'be host:port, for example db1.example.com:2379');
  demand('clientCertificate', ['required', 'optional'].includes(clientCertificate!), 'be required or optional');
  demand('clientCertificate', tls !== undefined, 'go with tls');
  demand('cluster', options.cluster !== alone.cluster, 'not be the name of a single-node store');
  if (!isInMemory(options)) return;
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || ['memory', ...memoryOptionNames].includes(name)) continue;
    throw new SynodError('config', `${name}: cannot be combined with \`memory\``);
  }
}

export function isAlone(options: NodeOptions): boolean {
  return clusterOptionNames.every((name) => options[name] === undefined);
}

/**
 * Whether the options ask for a store in memory. `memory` is ignored if they also name a cluster and a data directory,
 * because it may then be an unrelated setting of the calling program.
 */
export function isInMemory(options: NodeOptions): boolean {
  return Boolean(options.memory) && (isAlone(options) || options.dataDirectory === undefined);
}

/** The options of the store's replica, except for the functions of its state machine. */
export function replicaOptionsOf(
  options: NodeOptions,
  id: string,
): NodeOptions & { codec: typeof commandCodec; version: string } {
  const replicaOptions = { ...options, id, codec: commandCodec, version: format };
  // Warn of unknown options here, and remove them. The replica's own warning would name the wrong function, and could
  // not suggest the store's options.
  warnOfUnknownOptions('openKv', options, knownOptions);
  const unknownNames = Object.keys(options).filter((name) => !Object.hasOwn(knownOptions, name));
  for (const name of [...ownOptionNames, ...unknownNames]) Reflect.deleteProperty(replicaOptions, name);
  if (!isAlone(options)) return replicaOptions;
  return { ...replicaOptions, cluster: alone.cluster, servers: [{ id, address: alone.address }] };
}

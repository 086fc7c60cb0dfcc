import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { checkCluster, maxServers, writeCluster } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import type { CertificateOrder } from '../../tls/write-certificates.js';
import { wholeNumberFrom } from '../arguments.js';
import { writeOut } from '../write-out.js';

interface CommonChoices {
  readonly client?: readonly string[];
  readonly days: number;
}

interface CertsChoices extends CommonChoices {
  readonly out: string;
  readonly host?: readonly string[];
  readonly renew: boolean;
}

interface InitChoices extends CommonChoices {
  readonly cluster: string;
  readonly servers: number;
  readonly server?: readonly { readonly id: string; readonly address: string }[];
  readonly kv: boolean;
  readonly registers: boolean;
}

/** `synod init` and `synod certs`: the files of a cluster with TLS. */
export function addCerts(program: Command): void {
  withCommon(program.command('init'))
    .description('write the cluster.yaml and the certificates of a new cluster with TLS')
    .argument('[directory]', 'where to write them', '.')
    .option('--cluster <name>', 'name of the cluster', 'synod')
    .option('--servers <n>', 'servers S1 to Sn on 127.0.0.1, from port 7001', wholeNumberFrom(1, maxServers), 3)
    .addOption(
      new Option('--server <id=host:port>', 'a server and its address; can be repeated')
        .argParser((text, before: InitChoices['server'] = []) => [...before, serverIn(text)])
        .conflicts('servers'),
    )
    .addOption(
      new Option('--kv', 'configure a key-value store instead of a ledger').default(false).conflicts('registers'),
    )
    .option('--registers', 'configure registers instead of a ledger', false)
    .action(init);
  withCommon(program.command('certs'))
    .description('issue certificates for servers and clients, and create a CA if the directory has none')
    .argument('[servers...]', 'ids of the servers')
    .requiredOption('--out <directory>', 'directory of the CA and the certificates')
    .option('--host <name>', 'a DNS name or IP address for the server certificates; can be repeated', gather)
    .option('--renew', 'replace certificates that exist; their keys and hosts stay', false)
    .action(certs);
}

function withCommon(command: Command): Command {
  return command
    .option('--client <name>', 'issue a client certificate with this name; can be repeated', gather)
    .option('--days <n>', 'how long the certificates are valid', wholeNumberFrom(1, 3650), 365);
}

function gather(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

function serverIn(text: string): { id: string; address: string } {
  const [, id, address] = /^(.+)=(.+)$/.exec(text) ?? [];
  if (id === undefined || address === undefined)
    throw new InvalidArgumentError('Expected for example S1=10.0.0.1:7001.');
  return { id, address };
}

async function certs(servers: readonly string[], choices: CertsChoices): Promise<void> {
  const { out: directory, client = [], host: hosts = [], days, renew } = choices;
  const subjects = [...servers.map((name) => ({ name, hosts })), ...client.map((name) => ({ name }))];
  if (subjects.length === 0) {
    throw new SynodError('invalid_argument', 'name a server or a client, for example S1 S2 S3 --client admin');
  }
  // A new CA is made beside the directory that `synod init` has written.
  const predecessor = join(directory, '..', 'certs');
  await print(await issue({ directory, subjects, days, renew, predecessor }));
}

async function init(directory: string, choices: InitChoices): Promise<void> {
  const file = join(directory, 'cluster.yaml');
  if (existsSync(file)) throw new SynodError('config', `${file} exists already`);
  const servers =
    choices.server ??
    Array.from({ length: choices.servers }, (_, i) => {
      return { id: `S${i + 1}`, address: `127.0.0.1:${7001 + i}`, admin: `127.0.0.1:${8001 + i}` };
    });
  const registers = choices.registers ? [{ key: '*', writer: 'any', readers: servers.map(({ id }) => id) }] : undefined;
  const cluster = checkCluster({ cluster: choices.cluster, servers, registers }, 'synod init');
  const subjects = [
    ...servers.map(({ id, address }) => ({ name: id, hosts: [address.replace(/^\[|\]?:\d+$/g, '')] })),
    ...[...new Set(['admin', ...(choices.client ?? [])])].map((name) => ({ name })),
  ];
  const tls = { ca: 'certs/ca.pem', cert: 'certs/{id}.pem', key: 'certs/{id}.key' };
  const text = writeCluster({ ...cluster, tls });
  const isLedger = !choices.kv && !choices.registers;
  const also = { path: file, text: isLedger ? text : text.replace(/^ledger:\n( .*\n)*/m, '') };
  const lines = await issue({ directory: join(directory, 'certs'), subjects, days: choices.days, also });
  await print([...lines, `${file}: cluster ${cluster.id}`, `Start each server with: ${startCommand(file, choices)}`]);
}

function startCommand(file: string, { kv, registers }: InitChoices): string {
  const flags = `--config ${file} --id ID --data DIRECTORY`;
  if (kv) return `synod-kv-server ${flags} --client HOST:PORT`;
  return `${registers ? 'synod-register-server' : 'synod-paxos-server'} ${flags}`;
}

/** Loads the X.509 library, which the help of `synod` does not need. */
async function issue(order: CertificateOrder): Promise<string[]> {
  const { writeCertificates } = await import('../../tls/write-certificates.js');
  return writeCertificates(order);
}

function print(lines: readonly string[]): Promise<void> {
  return writeOut(lines.map((line) => `${line}\n`).join(''));
}

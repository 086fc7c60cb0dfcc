import { loadCluster, loadText, readYaml, type AccessConfig } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { openKv, type EmbeddedOptions, type KvInstanceOptions } from '@synod/kv';
import { certificatesOf, runOptions, runServer } from '@synod/server';
import { readCertificates } from '@synod/server/internal/certificate-files';
import { parseArguments, program, type Arguments } from './arguments.js';

/** Runs `synod-kv-server` until the server ends. Resolves to the exit code; a failure is one line on stderr. */
export function main(argv: readonly string[]): Promise<number> {
  return runServer(program, async () => {
    const flags = parseArguments(argv);
    if (!flags) return undefined;
    const { client, advertiseClient, clientCertificate, quotaBytes, keepRevisions, onDivergence } = flags;
    const kv = await openKv({
      ...(await (flags.config === undefined ? fromFlags(flags) : fromFile(flags))),
      ...{ client, advertiseClient, clientCertificate, quotaBytes, onDivergence },
      keepRevisions: keepRevisions === 0 ? Infinity : keepRevisions,
    });
    let fail!: (error: Error) => void;
    const failed = new Promise<Error>((resolve) => (fail = resolve));
    const warn = (kind: string, message: string): void => kv.replica.log('warn', kind, message);
    return {
      ended: Promise.race([kv.replica.ended, failed]),
      stop: () => kv.close(),
      fail,
      warn,
      get diskProblem() {
        return kv.replica.diskProblem;
      },
    };
  });
}

/** Without `--discover`, the options of an instance are all undefined, and the store runs alone. */
async function fromFlags(flags: Arguments): Promise<KvInstanceOptions> {
  const { id, cluster, address, discover, voters, removeAfterMs, found, access } = flags;
  const { tlsCa: ca, tlsCert: cert, tlsKey: key } = flags;
  return {
    ...runOptions(flags),
    ...{ id, cluster: cluster!, address: address!, voters, removeAfterMs, found: found ? undefined : false },
    discover: discover!,
    tls: cert === undefined ? undefined : () => readCertificates({ ca: ca!, cert, key: key! }),
    access:
      access === undefined ? undefined : (readYaml(await loadText(access), access, { most: 1 })[0] as AccessConfig),
  };
}

async function fromFile(flags: Arguments): Promise<EmbeddedOptions> {
  const { id, learner, replacement } = flags;
  const cluster = await loadCluster(flags.config);
  const servers = cluster.servers.map(({ id, address, admin }) => ({ id, address, admin }));
  const own = servers.find((server) => server.id === id);
  if (!own) {
    const names = servers.map((server) => server.id).join(', ');
    throw new SynodError('config', `--id: ${flags.config} has no server ${JSON.stringify(id)}, only ${names}`);
  }
  const others = servers.filter((server) => server !== own).map(({ address }) => address);
  return {
    ...runOptions(flags),
    ...(flags.join ? { address: own.address, join: others } : { servers }),
    ...{ id: own.id, learner, replacement },
    cluster: cluster.id,
    admin: flags.admin ?? own.admin,
    tls: certificatesOf(cluster, own.id),
    access: cluster.access,
  };
}

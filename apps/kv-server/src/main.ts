import { loadCluster } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { openKv, type EmbeddedOptions } from '@synod/kv';
import { certificatesOf, runOptions, runServer } from '@synod/server';
import { parseArguments, program, type Arguments } from './arguments.js';

/** Runs `synod-kv-server` until the server ends. Resolves to the exit code; a failure is one line on stderr. */
export function main(argv: readonly string[]): Promise<number> {
  return runServer(program, async () => {
    const flags = parseArguments(argv);
    if (!flags) return undefined;
    const kv = await openKv(await optionsOf(flags));
    let fail!: (error: Error) => void;
    const failed = new Promise<Error>((resolve) => (fail = resolve));
    return { ended: Promise.race([kv.replica.ended, failed]), stop: () => kv.close(), fail };
  });
}

async function optionsOf(flags: Arguments): Promise<EmbeddedOptions> {
  const { id, client, advertiseClient, clientCertificate, quotaBytes, keepRevisions, learner, replacement } = flags;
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
    ...{ id, client, advertiseClient, clientCertificate, quotaBytes, learner, replacement },
    cluster: cluster.id,
    admin: flags.admin ?? own.admin,
    tls: certificatesOf(cluster, id),
    access: cluster.access,
    keepRevisions: keepRevisions === 0 ? Infinity : keepRevisions,
  };
}

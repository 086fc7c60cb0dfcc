import type { Socket } from 'node:net';
import { RefusalLog, ServerTls } from '@synod/rpc/internal/server-parts';
import type { GrpcHost, GrpcHostOptions, ServerCertificates } from '@synod/rpc/server';
import { AuditLog } from './access/audit-log.js';
import { rolesFor } from './access/roles.js';
import { warnOfHttp2Abort } from './http2-abort.js';
import { importGrpc } from './import-grpc.js';
import type { EventLog } from './observation/event-log.js';
import type { ServerOptions } from './options.js';
import { warnOfPlainText } from './tls.js';

/** The options of a port for clients. Pass the same `id`, `tls` and `access` as to the server itself. */
export interface ClientPortOptions
  extends
    Pick<ServerOptions, 'id' | 'tls' | 'access'>,
    Pick<
      GrpcHostOptions,
      'address' | 'isSocket' | 'services' | 'limits' | 'backlog' | 'acceptsUrlAuthority' | 'etcdVersion' | 'probedState'
    > {
  /** Whether clients of this port must present a certificate. Overrides `tls.clientCertificate`. */
  readonly clientCertificate?: ServerCertificates['clientCertificate'];
  /** Receives refused connections, failures, denials and admin calls. */
  readonly events: Pick<EventLog, 'add'>;
}

export type ClientPort = Pick<GrpcHost, 'address' | 'setServing' | 'close'> & {
  /** @internal See `GrpcHost.accept`. */
  readonly accept?: (connection: Socket) => void;
};

/**
 * Opens a second port of a server, for clients only, with the server's certificates and access rules. The ids of the
 * cluster's servers grant no role there by themselves. Rejects with `SynodError` `config`.
 */
export async function openClientPort(options: ClientPortOptions): Promise<ClientPort> {
  const { id, tls: given, access, clientCertificate, events } = options;
  const roleOf = rolesFor({ cluster: { id: '', servers: [] }, tls: given, access }, () => []);
  const certificates = (): ServerCertificates => {
    const current = typeof given === 'function' ? given() : given!;
    const { ca, cert, key } = current;
    return { ca, cert, key, clientCertificate: clientCertificate ?? current.clientCertificate };
  };
  // The argument `{}` lets the certificate name any service instead of the server's id, and the empty callback drops
  // the log lines. The server's own `ServerTls` has the same certificate, and already checks it and logs its problems.
  const tls = given && new ServerTls(certificates, id, () => {}, {});
  const audit = new AuditLog(events);
  const report: GrpcHostOptions['report'] = (...event) => events.add(...event);
  const refusals = new RefusalLog(report);
  try {
    const { GrpcHost } = await importGrpc();
    const host = await GrpcHost.listen({ ...options, tls, refusals, report, access: { roleOf, audit } });
    if (!tls) warnOfPlainText(host, events);
    warnOfHttp2Abort(host, events);
    return {
      address: host.address,
      setServing: (isServing) => host.setServing(isServing),
      accept: (connection) => host.accept(connection),
      async close(graceMs) {
        await host.close(graceMs);
        tls?.close();
        audit.flush();
      },
    };
  } catch (error) {
    tls?.close();
    throw error;
  }
}

import { status } from '@grpc/grpc-js';
import { SynodError, thisMoment, type CallObserver, type NodeId } from '@synod/kernel';
import { clusterKey, readOther, serverKey } from '../connection/meant.js';
import { NodeServiceService } from '../gen/synod/node/v1/node_service.js';
import type { CallWatch, CallWatcher } from './call-watch.js';
import { streamOf } from './call-guard.js';
import type { GrpcService } from './grpc-service.js';

/** Tells `calls` of every call that ends, except those of `uncounted` methods. */
export function countCalls(calls: CallObserver, uncounted: ReadonlySet<string>): CallWatcher {
  return ({ path, responseStream }) => {
    const name = path.slice(1);
    if (uncounted.has(name)) return undefined;
    const start = thisMoment();
    let open = true;
    return {
      ends(code) {
        // To be cancelled is how a stream of pages without an end ends.
        const ok = code === undefined ? responseStream : code === status.OK;
        if (open) calls.called(name, thisMoment() - start, ok);
        open = false;
      },
    };
  };
}

/** Widens what may be under way on the connections of those who call these services. */
export function widenWindows(services: readonly GrpcService[]): CallWatcher {
  const windows = new Map(services.map(({ name, windowBytes }) => [name, windowBytes]));
  return ({ path }, call) => {
    const bytes = windows.get(path.slice(1, path.lastIndexOf('/')));
    const { session } = streamOf(call);
    if (bytes !== undefined && session) {
      session.settings({ initialWindowSize: bytes }); // of each call, those that are open included
      session.setLocalWindowSize(bytes);
    }
    return undefined;
  };
}

/** Refuses calls on a connection that was accepted between the bind and the start of TLS. */
export const refusePlainText: CallWatcher = (_, call) =>
  streamOf(call).session?.encrypted
    ? undefined
    : { arrived: () => new SynodError('unavailable', 'the server is starting, and requires TLS') };

/** Refuses calls whose clients mean another one than `name`. Who names none is trusted. */
function refuseOthers(key: string, name: string, refusal: (other: string) => SynodError): CallWatch {
  return {
    arrived(metadata) {
      const other = readOther(metadata, key, name);
      return other === undefined ? undefined : refusal(other);
    },
  };
}

/** Refuses calls of clients that mean another cluster. */
export function refuseOtherClusters(cluster: string): CallWatcher {
  const watch = refuseOthers(clusterKey, cluster, (other) => {
    return new SynodError('refused', `this server belongs to cluster '${cluster}', not to '${other}'`);
  });
  return () => watch;
}

/**
 * Refuses calls that are meant for another server: it was at this address before. Who comes to the wrong one must be able to ask
 * whose it is.
 */
export function refuseForOthers(server: NodeId): CallWatcher {
  const watch = refuseOthers(serverKey, server, (other) => {
    return new SynodError('unavailable', `this is server '${server}', not '${other}'; nothing was done`);
  });
  return ({ path }) => (path === NodeServiceService.describe.path ? undefined : watch);
}

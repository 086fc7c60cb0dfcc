import { status } from '@grpc/grpc-js';
import { SynodError, type CallObserver, type NodeId } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { clusterKey, readOther, serverKey } from '../connection/meant.js';
import { connectionErrors } from '../error-fields.js';
import { NodeServiceService } from '../gen/synod/node/v1/node_service.js';
import type { CallWatch, CallWatcher } from './call-watch.js';
import { streamOf } from './call-guard.js';

/** Reports every call that ends to `calls`, except those of `uncounted` methods. */
export function countCalls(calls: CallObserver, uncounted: ReadonlySet<string>): CallWatcher {
  return ({ path, responseStream }) => {
    const name = path.slice(1);
    if (uncounted.has(name)) return undefined;
    const start = realTime.cachedNow();
    let open = true;
    return {
      ends(code) {
        // Cancellation is the normal end of an endless response stream.
        const ok = code === undefined ? responseStream : code === status.OK;
        if (open) calls.called(name, realTime.cachedNow() - start, ok);
        open = false;
      },
    };
  };
}

/** Refuses calls on a connection that was accepted between the bind and the start of TLS. */
export const refusePlainText: CallWatcher = (_, call) =>
  streamOf(call).session?.encrypted ? undefined : { arrived: startingWithTls };

function startingWithTls(): SynodError {
  return connectionErrors.with(new SynodError('unavailable', 'the server is starting, and requires TLS'), {
    isAboutTls: true,
  });
}

/** Refuses calls whose metadata names something other than `name`. Calls that name nothing are accepted. */
function refuseOthers(key: string, name: string, refusal: (other: string) => SynodError): CallWatch {
  return {
    arrived(metadata) {
      const other = readOther(metadata, key, name);
      return other === undefined ? undefined : refusal(other);
    },
  };
}

/** Refuses calls that are meant for another cluster. */
export function refuseOtherClusters(cluster: string): CallWatcher {
  const watch = refuseOthers(clusterKey, cluster, (other) => {
    return new SynodError('refused', `this server belongs to cluster '${cluster}', not to '${other}'`);
  });
  return () => watch;
}

/**
 * Refuses calls that are meant for another server, which used to be at this address. `Describe` is exempt, so that a
 * client can find out which server it has reached.
 */
export function refuseForOthers(server: NodeId): CallWatcher {
  const watch = refuseOthers(serverKey, server, (other) => {
    return new SynodError('unavailable', `this is server '${server}', not '${other}'; nothing was done`);
  });
  return ({ path }) => (path === NodeServiceService.describe.path ? undefined : watch);
}

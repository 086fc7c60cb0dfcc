import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { escapeLine, SynodError } from '@synod/kernel';
import { PROMETHEUS_CONTENT_TYPE } from '@synod/metrics';
import { FaultBarrier } from '@synod/rpc/internal/host/fault-barrier';
import type { GrpcHostOptions, MissingPeer, NodeStatus } from '@synod/rpc/server';
import type { Observation } from './monitor.js';

/** Limits the number of connections and their time to send a request, to leave file descriptors for the store. */
const most = { connections: 64, headersMs: 5_000 };

type Probe = 'alive' | 'admitted' | 'ready' | 'voter' | 'intact';

/** The sources of the data that the health and metrics endpoints serve. */
interface PageSources {
  /** Returns all metrics in Prometheus's text format. */
  readonly metrics: () => Promise<string>;
  readonly status: () => Promise<Observation>;
  /** Whether `/health` answers 200. A rejection counts as false. A plain `/readyz` uses `status` instead. */
  readonly ready: () => Promise<boolean>;
  /** Returns the peers that `/health` lists as awaited, each with the reason why its link is down. */
  readonly missing?: () => readonly MissingPeer[];
  /** Logs the errors that occur while an HTTP request is answered. */
  readonly report?: GrpcHostOptions['report'];
}

/**
 * Serves `GET /metrics` for Prometheus, and `/livez`, `/readyz` and `/health` (200 or 503) for supervisors and load
 * balancers. The probes of etcd's metrics port can be pointed here, so their sub-paths and parameters work too.
 */
export class HealthPage {
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
  }

  /**
   * `address` is `host:port`, with an IPv6 host in brackets. Rejects with `SynodError` `config` if it cannot be bound.
   */
  static async listen(address: string, shown: PageSources): Promise<HealthPage> {
    const limits = { headersTimeout: most.headersMs, connectionsCheckingInterval: most.headersMs };
    const barrier = new FaultBarrier(shown.report);
    const server = createServer(limits, (request, response) => {
      serve(shown, request, response).catch((error: unknown) => barrier.failConnection(request.socket, error));
    });
    server.maxConnections = most.connections;
    const colon = address.lastIndexOf(':');
    // Without `exclusive`, the workers of `node:cluster` would share the port, and answer for each other.
    server.listen({
      exclusive: true,
      host: address.slice(0, colon).replace(/^\[|\]$/g, ''),
      port: Number(address.slice(colon + 1)),
    });
    try {
      await once(server, 'listening');
    } catch (cause) {
      const problem = (cause as NodeJS.ErrnoException).code === 'EADDRINUSE' ? 'is already in use' : String(cause);
      throw new SynodError('config', `admin address ${address} ${problem}`, { cause });
    }
    return new HealthPage(barrier.guardServer(server));
  }

  close(): Promise<void> {
    this.#server.closeAllConnections();
    return new Promise((resolve) => this.#server.close(() => resolve()));
  }
}

async function serve(shown: PageSources, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { metrics, status, ready, missing = () => [] } = shown;
  const isAsked = request.method === 'GET' || request.method === 'HEAD';
  const path = isAsked ? request.url?.split('?')[0] : undefined;
  const query = new URLSearchParams(request.url?.split('?')[1]);
  const isVerbose = query.has('verbose');
  const probe = probeFor(path, query);
  if (path === '/metrics') {
    answer(response, 200, await metrics(), PROMETHEUS_CONTENT_TYPE);
  } else if (probe === 'alive') {
    answer(response, 200, 'alive\n');
  } else if (probe === 'ready') {
    const now = await status();
    answer(response, now.problem ? 503 : 200, readinessText(now, isVerbose));
  } else if (probe === 'voter') {
    const { isLearner } = (await status()).progress;
    answer(response, isLearner ? 503 : 200, isLearner ? 'learner\n' : 'voter\n');
  } else if (probe === 'intact') {
    // Only a state that has diverged from the majority's fails this probe. A server that finds its files damaged stops
    // instead.
    const { verdict, message = '' } = (await status()).progress.divergence ?? {};
    if (verdict === 'diverged') answer(response, 503, `${escapeLine(message)}\n`);
    else answer(response, 200, 'alive\n');
  } else if (probe === 'admitted') {
    const isReady = await ready().catch(() => false); // it is starting, or stopping
    answer(response, isReady ? 200 : 503, healthText(isReady, isReady && !isVerbose ? [] : missing()));
  } else {
    answer(response, 404, 'GET /metrics, /livez, /readyz or /health\n');
  }
}

/** Maps a URL's path and query to the health check that it asks for. Returns undefined for any other URL. */
function probeFor(path: string | undefined, query: URLSearchParams): Probe | undefined {
  const excluded = query.getAll('exclude');
  switch (path) {
    case '/livez':
    case '/livez/serializable_read':
      return 'alive';
    case '/readyz/data_corruption':
      return 'intact';
    case '/health':
      return query.get('serializable') === 'true' ? 'alive' : 'admitted';
    case '/readyz':
      if (!excluded.includes('linearizable_read')) return 'ready';
      return excluded.includes('serializable_read') ? 'alive' : 'admitted';
    case '/readyz/linearizable_read':
      return 'ready';
    case '/readyz/serializable_read':
      return 'admitted';
    case '/readyz/non_learner':
      return 'voter';
    default:
      return undefined;
  }
}

function healthText(isReady: boolean, missing: readonly MissingPeer[]): string {
  const lines = missing.map(({ peer, address, reason }) => `waiting for ${peer} at ${address}: ${reason}\n`);
  return `${isReady ? 'ready' : 'not ready'}\n${lines.join('')}`;
}

function readinessText({ problem, peers }: NodeStatus, isVerbose: boolean): string {
  const shown = peers.filter((state) => state.problem && (problem || isVerbose));
  const lines = [
    problem ? `not ready: ${problem}` : 'ready',
    ...shown.map((state) => `${state.peer}: ${state.problem}`),
  ];
  return lines.map((line) => `${escapeLine(line)}\n`).join('');
}

function answer(response: ServerResponse, status: number, text: string, type = 'text/plain; charset=utf-8'): void {
  response.writeHead(status, { 'content-type': type }).end(text);
}

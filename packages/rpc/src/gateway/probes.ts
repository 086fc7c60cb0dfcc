// etcd's probes: `/livez`, `/readyz` with a path for each of their checks, and `/health`.
import type { Response } from './exchange.js';

/** What the probes need to know beside gRPC's health status. */
export interface ProbedState {
  /** Why the server does not serve even stale reads; undefined if it serves them. */
  readonly whyClosed: string | undefined;
  readonly isLearner: boolean;
  /** Set if a majority has found that the server's state differs from its own. It describes the difference. */
  readonly whyDiverged?: string | undefined;
  /** Set while the server's writes do not become durable. */
  readonly whyStalled?: string | undefined;
}

/** Returns the problem, if there is one. `isServing` is gRPC's health status. */
type Check = (state: ProbedState, isServing: boolean) => string | undefined;

const readinessChecks: Readonly<Record<string, Check>> = {
  // A server that finds its files damaged stops, so only a comparison of states can fail this check.
  data_corruption: ({ whyDiverged }) => whyDiverged,
  serializable_read: ({ whyClosed }) => whyClosed,
  linearizable_read: ({ whyClosed, whyStalled }, isServing) =>
    isServing ? undefined : (whyClosed ?? whyStalled ?? 'this server has no majority, or is not ready'),
  non_learner: ({ isLearner }) => (isLearner ? 'this server is a learner' : undefined),
};

const livenessPaths = ['/livez', '/livez/serializable_read'];

/** The probes that depend on the server's state. */
export const readinessPaths: readonly string[] = [
  '/health',
  '/readyz',
  ...Object.keys(readinessChecks).map((name) => `/readyz/${name}`),
];

/**
 * Whether a probe asks only if the process should be restarted. A process that can answer always passes such a probe,
 * because a restart does not help a server that has no majority, is catching up or is importing.
 */
export function asksForLiveness(path: string, query: URLSearchParams): boolean {
  return livenessPaths.includes(path) || (path === '/health' && query.get('serializable') === 'true');
}

export function answerLiveness(response: Response, path: string, query: URLSearchParams): void {
  if (path === '/health') return answerHealth(response, true);
  const isExcluded = path === '/livez' && query.getAll('exclude').includes('serializable_read');
  answerChecks(response, query, isExcluded ? [] : [{ name: 'serializable_read', problem: undefined }]);
}

export function answerReadiness(
  response: Response,
  path: string,
  query: URLSearchParams,
  state: ProbedState,
  isServing: boolean,
): void {
  if (path === '/health') return answerHealth(response, isServing, state.whyStalled);
  const excluded = query.getAll('exclude');
  // Unlike etcd's learners, ours serve all requests, so they are ready.
  if (state.isLearner) excluded.push('non_learner');
  const results = Object.entries(readinessChecks)
    .filter(([name]) => (path === '/readyz' ? !excluded.includes(name) : path === `/readyz/${name}`))
    .map(([name, check]) => ({ name, problem: check(state, isServing) }));
  answerChecks(response, query, results);
}

function answerHealth(response: Response, isHealthy: boolean, reason = 'RAFT NO LEADER'): void {
  response.statusCode = isHealthy ? 200 : 503;
  response.end(JSON.stringify({ health: String(isHealthy), reason: isHealthy ? '' : reason }));
}

/** Lists the checks if one has failed, or with `?verbose`. */
function answerChecks(
  response: Response,
  query: URLSearchParams,
  results: readonly { readonly name: string; readonly problem: string | undefined }[],
): void {
  const lines = results.map(({ name, problem }) => (problem ? `[-]${name} failed: ${problem}\n` : `[+]${name} ok\n`));
  response.setHeader('content-type', 'text/plain; charset=utf-8');
  if (results.some(({ problem }) => problem)) {
    response.statusCode = 503;
    response.end(lines.join(''));
  } else {
    response.end(query.has('verbose') ? `${lines.join('')}ok\n` : 'ok\n');
  }
}

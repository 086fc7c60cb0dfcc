import { escapeLine, type NodeId } from '@synod/kernel';
import { runtimeText, type SeenBuild } from '@synod/kernel/internal/build-info';
import type { NodeStatus } from '@synod/transport/client';
import { table } from '@synod/lab/internal/text';

/** The result of `synod status`, as `--json` prints it. */
export interface ClusterStatus {
  readonly cluster: string;
  /** `healthy`: every member is ready and has no warning, and all its peers respond to it. `no-majority`: no server has one. */
  readonly health: 'healthy' | 'degraded' | 'no-majority';
  readonly leader: NodeId | undefined;
  readonly servers: readonly ServerStatus[];
}

/** One member, with its own status if it has reported one. */
export interface ServerStatus extends Partial<Omit<NodeStatus, 'leader'>> {
  readonly id: NodeId;
  readonly address: string;
  /** Only replicas have one. */
  readonly role?: 'leader' | 'voter' | 'joining' | 'learner' | undefined;
  /** `up`: it responds, but its release reports no status. */
  readonly state: 'ready' | 'not-ready' | 'up' | 'down';
  /** What it runs; undefined if it does not respond. */
  readonly build?: SeenBuild | undefined;
}

export function renderStatus({ cluster, health, leader, servers }: ClusterStatus): string[] {
  const columns: [title: string, cell: (server: ServerStatus) => string | number | undefined][] = [
    ['server', ({ id }) => id],
    ['address', ({ address }) => address],
    ['role', ({ role }) => role],
    ['state', ({ state }) => state],
    ['height', ({ height }) => height],
    ['lag', ({ lag }) => lag],
    ['peers', ({ peers }) => peers && `${peers.filter(({ problem }) => !problem).length}/${peers.length}`],
    ['link', ({ commonVersion }) => commonVersion && `v${commonVersion}`],
    ['version', ({ versions }) => versions && escapeLine(versions.own)],
    ['active', ({ versions }) => versions?.active && escapeLine(versions.active)],
    ['problem', problemsOf],
    // Scripts count the columns, so later ones go at the end.
    ['synod', ({ build }) => escapeLine(build?.version ?? 'unknown')],
    ['runtime', ({ build }) => escapeLine(runtimeText(build) ?? 'unknown')],
  ];
  const shown = columns.filter(([, cell]) => servers.some((server) => cell(server) !== undefined));
  const header = shown.map(([title]) => title);
  const rows = servers.map((server) => shown.map(([, cell]) => String(cell(server) ?? '-')));
  const leads = leader !== undefined && health !== 'no-majority' ? `, ${leader} leads` : '';
  const numbers = ['height', 'lag'].map((title) => header.indexOf(title));
  return [`cluster ${cluster}: ${health.replace('-', ' ')}${leads}`, ...table(header, rows, numbers)];
}

function problemsOf({ problem, warning, versions, peers = [] }: ServerStatus): string | undefined {
  const ofPeers = peers.flatMap((state) => (state.problem ? [`${state.peer}: ${state.problem}`] : []));
  const own = [problem, warning, versions?.wait].filter((text) => text !== undefined);
  return escapeLine([...own, ...ofPeers].join('; ')) || undefined;
}

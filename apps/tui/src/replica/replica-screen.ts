import type { NodeId } from '@synod/kernel';
import type { SeenBuild } from '@synod/kernel/internal/build-info';
import { headCount } from '../chrome/head-count.js';
import { blank, join, line, span, type Line, type Size, type Style } from '../layout/line.js';
import { ruledPane } from '../layout/pane.js';
import { rowsOf, stacked } from '../layout/region.js';
import { barOf, type Bar, type ScreenLayout } from '../layout/screen-layout.js';
import { table, type Column } from '../layout/table.js';
import { clock } from '../layout/text.js';
import { buildCells, buildColumns } from '../views/build-columns.js';
import { stateSigns } from '../views/server-sign.js';

/** A cluster of replicas, put together from the statuses of its servers. */
export interface ReplicaOverview {
  readonly cluster: string;
  readonly leader: NodeId | undefined;
  readonly hasMajority: boolean;
  readonly members: readonly ReplicaRow[];
}

/** One member. Its height, index and snapshot are known only while it responds. */
export interface ReplicaRow {
  readonly id: NodeId;
  readonly address: string;
  readonly role: 'voter' | 'joining' | 'learner';
  /** `disconnected`: it responds, but has no link to the leader. `unreachable`: the reverse. `down`: neither. */
  readonly state: 'up' | 'disconnected' | 'unreachable' | 'down';
  readonly height: number | undefined;
  readonly index: number | undefined;
  /** How many blocks it is behind. */
  readonly lag: number | undefined;
  readonly snapshot: { readonly height: number; readonly index: number; readonly bytes: number } | undefined;
  /** @internal What it runs; undefined if it does not respond. */
  readonly build?: SeenBuild | undefined;
}

/** A change in the cluster, such as a new leader. */
export interface ReplicaEvent {
  readonly timeMs: number;
  readonly text: string;
}

const columns: readonly Column[] = [
  { title: 'server', max: 16 },
  { title: 'address', priority: 2, max: 28 },
  { title: 'role' },
  { title: 'state' },
  { title: 'height', align: 'right', priority: 1 },
  { title: 'commands', align: 'right', priority: 3 },
  { title: 'lag', align: 'right' },
  { title: 'snapshot', priority: 1 },
];

const signs: Readonly<Record<ReplicaRow['state'], { readonly sign: string; readonly style: Style }>> = {
  ...stateSigns,
  unreachable: stateSigns.silent,
};

/** The whole screen: the members, and as many of the latest events as fit below them. */
export function replicaScreen(overview: ReplicaOverview, events: readonly ReplicaEvent[], size: Size): ScreenLayout {
  const rows = size.rows - 1;
  const room = Math.max(1, rows - 2);
  const { members } = overview;
  const shown = members.length > room ? members.slice(0, room - 1) : members;
  const memberLines = [
    ...table(
      [...columns, ...buildColumns(members)],
      shown.map((member) => cells(member, overview.leader)),
      size.columns,
    ),
    ...(shown.length < members.length ? [line(`… and ${members.length - shown.length} more`, 'quiet')] : []),
  ];
  // The header, the rule and two blank lines take four rows.
  const latest = events.slice(Math.max(0, events.length - (rows - memberLines.length - 4)));
  const eventLines = latest.map(({ timeMs, text }) => join(span(`${clock(timeMs)}  `, 'quiet'), text));
  const list = rowsOf(memberLines, size.columns);
  const gap = rowsOf([], size.columns, memberLines.length + 1 < rows ? 1 : 0);
  const log = latest.length === 0 ? [] : [gap, ruledPane({ title: line('Events '), lines: eventLines }, size.columns)];
  return {
    size,
    header: rows > 0 ? header(overview, size.columns) : undefined,
    view: stacked([gap, list, ...log], { ...size, rows: Math.max(0, rows - 1) }),
    footer: barOf(join(' ', span('q', 'accent'), ' quit'), blank, size.columns),
  };
}

/** The cluster's name, how many members are up, and the leader. */
export function header({ cluster, leader, hasMajority, members }: ReplicaOverview, width: number): Bar {
  const left = join(
    span(' Synod ', 'strong'),
    span(`${cluster} `, 'quiet'),
    headCount(members.map(({ state }) => state)),
  );
  const leadership = leader === undefined ? line('no leader ', 'warn') : line(`▸ ${leader} leads `, 'accent');
  const problem = members.every(({ state }) => state === 'down') ? 'no server responds' : 'no majority';
  const right = hasMajority ? leadership : line(`✗ ${problem} `, 'bad');
  return barOf(left, join(' ', right), width);
}

/** The cells `server`, `address`, `role` and `state`. */
export function memberCells({ id, address, role, state }: ReplicaRow, leader: NodeId | undefined): Line[] {
  return [
    line(id, 'strong'),
    line(address, 'quiet'),
    id === leader ? line('leader', 'accent') : line(role),
    line(`${signs[state].sign} ${state}`, signs[state].style),
  ];
}

function cells(member: ReplicaRow, leader: NodeId | undefined): Line[] {
  const { height, index, lag, snapshot } = member;
  return [
    ...memberCells(member, leader),
    ...[height, index, lag].map((value) => line(value?.toLocaleString('en-US') ?? '–')),
    line(snapshot ? `${byteSize(snapshot.bytes)} at ${snapshot.height.toLocaleString('en-US')}` : '–'),
    ...buildCells(member.build),
  ];
}

export function byteSize(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return power === 0 ? `${bytes} B` : `${(bytes / 1024 ** power).toFixed(1)} ${'KMGT'[power - 1]}iB`;
}

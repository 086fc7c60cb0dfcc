import type { NodeId } from '@synod/kernel';
import type { MetricFamily } from '@synod/metrics';
import type { PeerState } from '@synod/rpc/server';
import type { Gauge } from '../internal/gauges.js';
import type { Observation } from './monitor.js';

type Value = number | boolean | undefined;

/** Converts a server's status to metrics. A metric for which the status has no value is left out. */
export function statusMetrics(self: NodeId, observation: Observation, gauges: readonly Gauge[] = []): MetricFamily[] {
  const { problem, hasMajority, peers, commonVersion, progress, founding, otherHistoryPeers } = observation;
  const { height, lag, rounds, leader, members = {}, snapshots, layout, divergence, versions } = progress;
  const one = (value: Value, labels = {}): MetricFamily['values'] =>
    value === undefined ? [] : [{ labels, value: Number(value) }];
  const byPeer = (valueOf: (state: PeerState) => Value): MetricFamily['values'] =>
    peers.flatMap((state) => one(valueOf(state), { peer: state.peer }));
  const rows: [name: string, help: string, values: MetricFamily['values']][] = [
    ['ready', 'Whether /readyz returns 200', one(problem === undefined)],
    ['has_majority', 'Whether this server takes part and a majority responds to it', one(hasMajority)],
    ['height', 'The last block that is committed here', one(height)],
    ['lag_blocks', 'Committed blocks that this server knows of and has not applied', one(lag)],
    ['rounds_total', 'Paxos rounds that this server has started', one(rounds)],
    ['has_leader', 'Whether this server knows a leader', one(leader && leader.id !== undefined)],
    ['is_leader', 'Whether this server is the leader', one(leader && leader.id === self)],
    ['leader_changes_total', 'How often this server has seen another server become leader', one(leader?.changes)],
    ['members', 'Members of the cluster', Object.entries(members).flatMap(([role, count]) => one(count, { role }))],
    ['snapshots_total', 'Snapshots that this server has stored', one(snapshots?.count)],
    ['snapshot_height', 'The height of the last snapshot', one(snapshots?.height)],
    ['snapshot_bytes', 'The size of the last snapshot', one(snapshots?.bytes)],
    [
      'state_diverged',
      "Whether a majority of the voters contradicts this server's state",
      one(divergence && divergence.verdict === 'diverged'),
    ],
    [
      'state_disputed',
      'Whether servers differ in their states, and no majority says which one is right',
      one(divergence && divergence.verdict === 'disputed'),
    ],
    [
      'version_awaited',
      "Whether this server's commands wait until its own version of the application is active",
      one(versions && versions.wait !== undefined, { own: versions?.own, active: versions?.active ?? '' }),
    ],
    ['layout', 'The number of the layout of registers that this server has', one(layout?.number)],
    [
      'layout_changing',
      'Whether keys are paused here, or still to be copied, for that layout',
      one(layout?.isChanging),
    ],
    [
      'founding',
      "The id that this server's cluster got at its bootstrap",
      one(founding ? 1 : undefined, { id: founding?.split(' ')[0] }),
    ],
    [
      'other_history_peers',
      'Servers of another history of this cluster that were met in the last 5 s',
      one(otherHistoryPeers),
    ],
    ['link_up', 'Whether the link to a peer is up', byPeer(({ version }) => version !== undefined)],
    ['peer_responding', 'Whether a peer takes part and responds', byPeer((state) => state.problem === undefined)],
    ['link_version', 'The link version agreed with a peer', byPeer(({ version }) => version)],
    ['common_link_version', 'The highest link version that all members speak', one(commonVersion)],
  ];
  for (const { name, help, value } of gauges) rows.push([name, help, one(value)]);
  return rows
    .filter(([, , values]) => values.length > 0)
    .map(([name, help, values]) => {
      return { name: `synod_${name}`, help, type: name.endsWith('_total') ? 'counter' : 'gauge', values };
    });
}

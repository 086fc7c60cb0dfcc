import { quorumSize, type NodeId } from '@synod/kernel';
import type { Simulation } from '@synod/simulator';
import { QuorumReadVotes } from '../coordinator/quorum-read-votes.js';
import type { RegisterProtocol, ReplicaReply } from '../protocol.js';
import type { Place } from './place.js';

export interface DirectRead {
  readonly key: string;
  /** The replicas in the order in which they are asked. The client asks only as many as make a majority. */
  readonly replicas: readonly NodeId[];
  /** The pause between the requests to two replicas, in virtual ms. */
  readonly pauseMs: number;
  readonly placeFor: (node: NodeId) => Place;
}

/**
 * Simulates a client that reads from the replicas directly. `done` gets the reply on which a majority agrees, or
 * undefined if the client must fall back to an ordinary read. It may never be called if a replica does not answer.
 */
export function readFromReplicas(
  simulation: Simulation<RegisterProtocol>,
  { key, replicas, pauseMs, placeFor }: DirectRead,
  done: (agreed: ReplicaReply | undefined) => void,
): void {
  const votes = new QuorumReadVotes();
  let firstReply: ReplicaReply | undefined;
  let over = false;
  const end = (agreed: ReplicaReply | undefined): void => {
    if (!over) done(agreed);
    over = true;
  };
  for (const [i, node] of replicas.slice(0, quorumSize(replicas.length)).entries()) {
    simulation.after(i * pauseMs, () => {
      const place = placeFor(node);
      if (over || !simulation.isUp(place)) return end(undefined);
      simulation.invoke(place, { type: 'consult', keys: [key], timestampOnly: i > 0 }, (result) => {
        const reply = result.type === 'consulted' ? result.replies[0] : undefined;
        if (!reply) return end(undefined);
        if (i === 0) firstReply = reply;
        votes.add(node, reply);
        if (votes.differs) end(undefined);
        else if (votes.agrees) end(firstReply);
      });
    });
  }
}

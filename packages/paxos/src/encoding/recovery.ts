import type { Acceptor } from '../acceptor/acceptor.js';
import type { DiskRegistration } from '../membership/disk-registration.js';
import type { Chain } from '../log/chain.js';
import type { LocalLog } from '../log/local-log.js';
import type { Membership } from '../membership/membership.js';
import type { Proposer } from '../proposer/proposer.js';
import { entriesOf, nodeOfKey, sequenceOfKey, type PaxosRecord } from './records.js';

/** The parts of a server that outlive a crash. */
export interface DurableState<T> {
  readonly chain: Chain<T>;
  readonly log: LocalLog<T>;
  readonly acceptor: Acceptor<T>;
  readonly proposer: Proposer<T>;
  readonly membership: Membership<T>;
  readonly registration: DiskRegistration<T>;
}

/** Passes one stored record, at the server's start, to the component whose state it holds. */
export function recoverRecord<T>(key: string, record: PaxosRecord<T>, parts: DurableState<T>): void {
  switch (record.kind) {
    case 'round':
      return parts.proposer.ballots.recover(record.round);
    case 'promised':
      parts.acceptor.recoverPromise(record.ballot, record.height);
      return parts.proposer.ballots.saw(record.ballot);
    case 'accepted':
      return parts.acceptor.recoverAccepted(record.ballot, record.block);
    case 'head':
      return parts.chain.recoverHead(record.height, record.hash, record.time);
    case 'owner':
      if (nodeOfKey(key) === parts.log.owner) parts.log.recoverCommitted(record.sequence);
      return parts.chain.recoverOwner(nodeOfKey(key), record.sequence);
    case 'entry':
      return parts.log.recover(sequenceOfKey(key), entriesOf(record));
    case 'identity':
      return parts.registration.recoverIdentity(record.identity, record.standing);
    case 'peer':
      return parts.registration.recoverPeer(nodeOfKey(key), record.identity);
    case 'missing':
      return parts.chain.recoverMissing(record);
    case 'member':
      return parts.membership.recover(nodeOfKey(key), record);
    case 'block':
      return; // blocks are read from storage on demand
  }
}

// Reads from each step of a server the facts that relations.ts judges. A fact counts only once its step's write is durable.
import type { Input, NodeId, Output } from '@synod/kernel';
import type { Ballot } from '../../src/ballot.js';
import type { MultiPaxos } from '../../src/multi/machine.js';
import type { Batch, Block, Head, Manifest } from '../../src/multi/model.js';
import type { Message, MultiProtocol, Vote } from '../../src/multi/protocol.js';
import { multiKeys } from '../../src/multi/records.js';

type Finding =
  | { readonly kind: 'founder' }
  /** A call's `id` is unique in the cluster. */
  | { readonly kind: 'call'; readonly id: string; readonly command: MultiProtocol['command'] }
  /** `batches` begins the name of each batch of the answering process. */
  | { readonly kind: 'answer'; readonly id: string; readonly result: MultiProtocol['result']; readonly batches: string }
  /** The acceptor's state on the disk, as a start has found it or a step has written it. */
  | { readonly kind: 'recovered' | 'stored'; readonly promised: Ballot; readonly vote?: Vote; readonly height: number }
  /** A message, once before and once after the step's write is counted. */
  | { readonly kind: 'sending' | 'sent'; readonly message: Message }
  | { readonly kind: 'commit'; readonly block: Block }
  | { readonly kind: 'head'; readonly head: Head }
  | { readonly kind: 'snapshot'; readonly manifest: Manifest; readonly isOwn: boolean };

export type Fact = Finding & { readonly server: NodeId; readonly disk: string };

export type Reader = (input: Input<MultiProtocol>, output: Output<MultiProtocol>) => Fact[];

/** The sessions of a server count from 1 again with each admission, so the name includes its height, `since`. */
export function nameOfBatch({ origin, session, sequence }: Pick<Batch, 'origin' | 'session' | 'sequence'>, since = 0) {
  return `${origin}/${since}/${session}/${sequence}`;
}

/** Call this before a machine's first step, and the result after each step. */
export function readerOf(machine: MultiPaxos): Reader {
  const { self, identity, log, snapshots } = machine.context;
  const acceptor = () => ({ promised: log.promised, vote: log.accepted, height: log.head.height });
  const idOf = (id: number): string => `${identity.disk}/${identity.session}/${id}`;
  let atStart: Finding[] = [{ kind: 'recovered', ...acceptor() }];
  let reported = { height: -1, since: undefined as number | undefined, snapshot: snapshots.current };

  function progress(input: Input<MultiProtocol>, persist: Output<MultiProtocol>['persist']): Finding[] {
    const { head } = log;
    const found: Finding[] = [];
    for (let height = Math.max(reported.height + 1, snapshots.first); height <= head.height; height++) {
      // The log cannot read back what this very step has written.
      const written = persist.findLast(({ key }) => key === multiKeys.block(height))?.value;
      found.push({ kind: 'commit', block: written?.type === 'block' ? written.block : log.block(height) });
    }
    // The empty log of a server that joins names no members.
    if (head.height !== reported.height && head.config.members.length > 0) found.push({ kind: 'head', head });
    if (snapshots.current !== reported.snapshot) {
      found.push({ kind: 'snapshot', manifest: snapshots.current!, isOwn: input.kind === 'invoke' });
    }
    return found;
  }

  return (input, { persist, send, complete }) => {
    const found = atStart;
    atStart = [];
    const messages = [...new Set(send.map(({ message }) => message))];
    const judged = messages.filter(({ type }) => ['promise', 'accept', 'accepted', 'ack'].includes(type));
    if (identity.since === 0 && reported.since !== 0) found.push({ kind: 'founder' });
    if (input.kind === 'invoke') found.push({ kind: 'call', id: idOf(input.id), command: input.command });
    for (const message of judged) found.push({ kind: 'sending', message });
    if (persist.some(({ key }) => key === multiKeys.log)) found.push({ kind: 'stored', ...acceptor() });
    found.push(...progress(input, persist));
    for (const message of judged) found.push({ kind: 'sent', message });
    const batches = `${self}/${identity.since}/${identity.session}/`;
    for (const { id, result } of complete) found.push({ kind: 'answer', id: idOf(id), result, batches });
    reported = { height: log.head.height, since: identity.since, snapshot: snapshots.current };
    return found.map((finding) => ({ ...finding, server: self, disk: identity.disk }));
  };
}

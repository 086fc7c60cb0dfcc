import type { NodeId } from '@synod/kernel';

/**
 * The generation of a node's cluster: the id of the backup that the cluster was restored from. Nodes of different
 * generations refuse each other. A hello carries the generation at the end of the fingerprint, so that releases which
 * do not know generations also refuse the link, and do so before they check the peer's disk.
 */
export class Generation {
  /** 16 hexadecimal digits; undefined if the cluster was never restored. A change applies to later handshakes. */
  id: string | undefined;
  /** Called with a peer's generation, if that is the only reason why the peer and this node cannot link. */
  onOther: ((id: string) => void) | undefined;

  /** The fingerprint for a hello. */
  appendTo(fingerprint: string): string {
    return this.id === undefined ? fingerprint : `${fingerprint}\ngeneration ${this.id}`;
  }

  /** Why `self` refuses a peer of generation `theirs`, if it does. The wording is part of the link protocol. */
  validate(self: NodeId, peer: NodeId, theirs: string | undefined): string | undefined {
    if (theirs === this.id) return undefined;
    const reason = `another generation of the cluster: ${self} ${origin(this.id)}, but ${peer} ${origin(theirs)}`;
    if (theirs !== undefined) this.onOther?.(theirs);
    return `${reason}. Stop the outdated servers`;
  }

  /**
   * Handles a peer's refusal of this node. If it has the wording of `validate` and names the peer's generation, that
   * generation is passed to `onOther`.
   */
  refused(reason: string): void {
    const theirs = /^another generation of the cluster: .* from backup ([0-9a-f]{16}), but /.exec(reason)?.[1];
    if (theirs !== undefined) this.onOther?.(theirs);
  }
}

/** The two parts of a hello's fingerprint. */
export function splitGeneration(text: string): { fingerprint: string; generation: string | undefined } {
  const match = /\ngeneration ([0-9a-f]{16})$/.exec(text);
  return { fingerprint: text.slice(0, match?.index), generation: match?.[1] };
}

function origin(generation: string | undefined): string {
  return generation === undefined ? 'was not restored' : `was restored from backup ${generation}`;
}

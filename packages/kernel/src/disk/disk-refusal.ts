// A refusal of a disk travels and is stored as text alone, and released servers write it too. So the wording of a
// superseded disk is part of the link protocol, and only this file writes and reads it.
import { withFields } from '../error-fields.js';
import { SynodError } from '../errors.js';
import type { NodeId } from '../machine.js';

const supersededPattern = /^(.+?) remembers that another disk of .+ has superseded this one/;

/** Why `self` refuses the disk `identity` of a peer that has had another disk since. */
export function supersededReason(self: NodeId, peer: NodeId, identity: string): string {
  return `${self} remembers that another disk of ${peer} has superseded this one (${identity})`;
}

/** The error that ends a node whose disk a peer has refused for this reason. */
export function diskCut(reason: string): SynodError {
  const error = new SynodError('disk_cut', reason);
  const peer = supersededPattern.exec(reason)?.[1];
  return peer === undefined ? error : withFields(error, { supersededAccordingTo: peer });
}

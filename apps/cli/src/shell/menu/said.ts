import { SynodError, type NodeId } from '@synod/kernel';
import type { Facts } from './facts.js';

/** The result of a command that only prints a message. */
export function said(text: string): Facts {
  return { kind: 'said', text };
}

/** The error for a server that has crashed. */
export function hasCrashed(server: NodeId): SynodError {
  return new SynodError('unavailable', `${server} has crashed: RestartServer ${server} restarts it`);
}

/** The error for a server that was started elsewhere and does not respond. */
export function doesNotAnswer(server: NodeId): SynodError {
  return new SynodError('unavailable', `${server} is not responding; it was started elsewhere, so restart it there`);
}

/** The error for an attempt to kill or start a process that is not ours. */
export function startedElsewhere(server: NodeId, verb: 'kill' | 'start'): SynodError {
  return new SynodError('unavailable', `${server} was started elsewhere: ${verb} its process there`);
}

/** The error for a server that cannot be silenced. */
export function refusesFaults(server: NodeId): SynodError {
  return new SynodError('refused', `${server} was started without --allow-faults`);
}

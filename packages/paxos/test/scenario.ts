import type { NodeId, Outgoing } from '@synod/kernel';

/** Runs the machines of one scenario. */
export interface Player {
  /** The effects of one line. */
  play(line: string): string[];
}

/**
 * Plays a scenario, and returns its text with the effects that really came. Effects are indented, and `~` marks a message
 * that a server has sent to itself. All other lines are inputs, declarations, comments and blanks. (The form follows
 * etcd-io/raft's scripts.)
 */
export function playScenario(text: string, player: Player): string {
  const lines = text.split('\n').filter((line) => !/^( {2}|~ )/.test(line));
  return lines.flatMap((line) => [line, ...player.play(line)]).join('\n');
}

/** One line for each message, with all its recipients. */
export function showSent<M>(send: readonly Outgoing<M>[], show: (message: M) => string): string[] {
  const recipients = new Map<M, NodeId[]>();
  for (const { to, message } of send) {
    recipients.set(message, [...(recipients.get(message) ?? []), to]);
  }
  return [...recipients].map(([message, to]) => `  ${to.join(' ')} < ${show(message)}`);
}

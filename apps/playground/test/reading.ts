// Reads a run as a person reads the page.
import type { Frame, Message } from '../src/run/records.js';
import type { Run } from '../src/run/run.js';
import type { Action } from '../src/run/script.js';

export function lastFrame(run: Run): Frame {
  return run.recording.frames.at(-1)!;
}

/** One row of the table of disks: a text for each server. */
export function row({ servers }: Frame, field: string): string[] {
  return servers.map(({ disk }) => disk.fields[field]!.map(({ text }) => text).join(', '));
}

export function heights({ servers }: Frame): number[] {
  return servers.map(({ disk }) => disk.fields.Chain!.length);
}

/** The answer to the latest request at a server. */
export function answerAt({ servers }: Frame, server: string): string | undefined {
  return servers.find(({ id }) => id === server)!.calls.at(-1)?.answer;
}

export function messagesOf(run: Run, type: string): Message[] {
  return run.recording.messages.filter((message) => message.type === type);
}

/** Does the actions, and lets some time pass after each. */
export async function perform(run: Run, actions: readonly Action[], pauseMs = 200): Promise<Run> {
  for (const action of actions) {
    await run.act(action);
    await run.advance(run.now + pauseMs);
  }
  return run;
}

export function transfer(from: string, to: string, amount: number | string): Action {
  return { type: 'transfer', from, to, amount: String(amount) };
}

export function write(name: string, server = 'S1', high = '25'): Action {
  return { type: 'write', server, token: '101', name, low: '1', mid: '5', high };
}

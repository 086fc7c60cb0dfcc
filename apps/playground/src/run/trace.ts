import type { Time } from '@synod/kernel';
import type { Message, ServerView } from './records.js';
import { warningFor } from './rules.js';
import type { Run } from './run.js';
import { startTime } from './script.js';

interface Line {
  readonly time: Time;
  readonly text: string;
}

/** A whole run as text: every message with its contents and its fate, every incident, and the disks at the end. */
export function traceOf({ setup, recording, events, violation }: Run): string {
  const incidents = recording.incidents.map(({ time, server = 'all', kind, label }) => {
    return { time, text: `${server} ${kind}: ${label}` };
  });
  const lines = [...incidents, ...recording.messages.flatMap(linesOf)].sort((a, b) => a.time - b.time);
  const warning = warningFor(setup);
  return [
    `${setup.system}, ${setup.servers} servers, seed ${setup.seed}, ${events} events`,
    ...(warning ? [warning] : []),
    ...lines.map(({ time, text }) => `${(time - startTime).toFixed(3).padStart(12)} ${text}`),
    ...(violation ? [`violation of "${violation.check}": ${violation.what}`] : []),
    ...recording.frames.at(-1)!.servers.flatMap(stateOf),
    '',
  ].join('\n');
}

function linesOf({ id, from, to, name, sentAt, contents, end }: Message): Line[] {
  const sent = { time: sentAt, text: `#${id} ${from} → ${to} ${name}: ${contents().join('; ')}` };
  return end ? [sent, { time: end.time, text: `#${id} ${end.sentence}` }] : [sent];
}

function stateOf({ id, state, disk, calls }: ServerView): string[] {
  const fields = Object.entries(disk.fields).map(([field, items]) => {
    const texts = items.map(({ text, detail }) => (detail === undefined ? text : `${text} (${detail})`));
    return `  ${field}: ${texts.join('; ')}`;
  });
  return [`${id} is ${state}`, ...fields, ...calls.map(({ request, answer }) => `  client: ${request}: ${answer}`)];
}

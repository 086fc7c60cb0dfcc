// The part of the page's address after `#`, which names a lesson or an exercise, or holds a whole run.
import { Buffer } from 'node:buffer';
import type { Time } from '@synod/kernel';
import * as z from 'zod/mini';
import { limits, refusal, ruleNames, scriptSchema, showCount, type RuleName, type Script } from './script.js';

/** A script within the other limits is shorter than this, even if JSON must escape every character of its file. */
const mostScriptBytes = 4 * 2 ** 20;
/** An earlier page would replay a run with all rules on. So a run with a rule off has a format that such a page refuses. */
const formats = { plain: 1, withRulesOff: 2 };

const numberPattern = /^\d{1,15}(\.\d+)?$/;

const sharedSchema = z.object({ format: z.number(), script: scriptSchema, fingerprint: z.number() });

/** A lesson, the start of an exercise, or a run, which may be an attempt at an exercise. */
type Source =
  // Earlier releases named a lesson by a number.
  | { readonly lesson: string | number }
  | { readonly exercise: RuleName }
  | { readonly script: Script; readonly fingerprint: number; readonly exercise?: RuleName | undefined };

export interface Address {
  readonly source: Source;
  /** The moment that is shown. */
  readonly cursor: Time | undefined;
  readonly showsHeartbeats: boolean;
  /** The id of the selected message. */
  readonly message: number | undefined;
}

export async function writeAddress({ source, cursor, showsHeartbeats, message }: Address): Promise<string> {
  const fields = new URLSearchParams();
  if ('lesson' in source) fields.set('lesson', String(source.lesson));
  else if (source.exercise) fields.set('exercise', source.exercise);
  if (cursor !== undefined) fields.set('at', String(cursor));
  if (showsHeartbeats) fields.set('heartbeats', '1');
  if (message !== undefined) fields.set('message', String(message));
  // The run comes last, so that its checksum shows whether the end of an address was cut off.
  if ('script' in source) {
    const { script, fingerprint } = source;
    const format = script.setup.rulesOff ? formats.withRulesOff : formats.plain;
    fields.set('run', await pack(JSON.stringify({ format, script, fingerprint })));
  }
  return `#${fields.toString()}`;
}

/** Takes a whole address, or its part after `#`. Rejects with `SynodError` if that names no lesson and holds no run. */
export async function readAddress(address: string): Promise<Address> {
  // Mail programs break long lines.
  const fields = new URLSearchParams(address.slice(address.indexOf('#') + 1).replace(/\s|%20|%0[AD]/gi, ''));
  const view = {
    cursor: numberIn(fields, 'at'),
    showsHeartbeats: fields.has('heartbeats'),
    message: numberIn(fields, 'message'),
  };
  const packed = fields.get('run');
  const exercise = exerciseIn(fields);
  if (packed !== null) return { ...view, source: { ...readShared(await unpack(packed)), exercise } };
  // An exercise with a moment but without a run is an attempt whose end was cut off.
  if (exercise && view.cursor === undefined) return { ...view, source: { exercise } };
  const lesson = fields.get('lesson');
  if (!lesson) throw refusal('It names no lesson and holds no run. Its end may have been cut off.');
  return { ...view, source: { lesson: numberPattern.test(lesson) ? Number(lesson) : lesson } };
}

function exerciseIn(fields: URLSearchParams): RuleName | undefined {
  const name = fields.get('exercise');
  if (name === null) return undefined;
  const rule = ruleNames.find((known) => known === name);
  if (!rule) throw refusal(`There is no exercise ${name}. The exercises are ${ruleNames.join(', ')}.`);
  return rule;
}

function numberIn(fields: URLSearchParams, name: string): number | undefined {
  const text = fields.get(name);
  if (text === null) return undefined;
  if (!numberPattern.test(text)) throw refusal(`Its field "${name}" is not a number from 0 up.`);
  return Number(text);
}

function readShared(json: unknown): { script: Script; fingerprint: number } {
  const header = z.object({ format: z.number() }).safeParse(json);
  if (header.success && header.data.format > formats.withRulesOff)
    throw refusal('It was made by a later version of Synod.');
  const { data, error } = sharedSchema.safeParse(json);
  if (error) throw refusal(`Its run is not valid at "${error.issues[0]!.path.join('.')}".`);
  const { script, fingerprint } = data;
  if (script.actions.length > limits.actions)
    throw refusal(`A run may have at most ${showCount(limits.actions)} actions.`);
  return { script, fingerprint };
}

async function pack(text: string): Promise<string> {
  const compressed = new Blob([text]).stream().pipeThrough(new CompressionStream('deflate'));
  const base64 = Buffer.from(await new Response(compressed).arrayBuffer()).toString('base64');
  // The stand-in for Buffer has no `base64url`.
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

async function unpack(packed: string): Promise<unknown> {
  const damaged = (): never => {
    throw refusal('Its run is damaged or cut short. Copy the whole address again.');
  };
  const compressed = new Blob([Buffer.from(packed, 'base64')]).stream();
  const reader = compressed.pipeThrough(new DecompressionStream('deflate')).getReader();
  const pieces: Uint8Array[] = [];
  let size = 0;
  for (;;) {
    const { done, value } = await reader.read().catch(damaged);
    if (done) break;
    size += value.length;
    if (size > mostScriptBytes) throw refusal(`Its run is larger than the limit of ${mostScriptBytes / 2 ** 20} MiB.`);
    pieces.push(value);
  }
  try {
    return JSON.parse(Buffer.concat(pieces).toString());
  } catch {
    return damaged();
  }
}

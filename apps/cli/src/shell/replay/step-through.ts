import { emitKeypressEvents } from 'node:readline';
import { createInterface } from 'node:readline/promises';
import type { Frame } from '@synod/simulator';
import { writeOut } from '../../commands/write-out.js';

/** A run that can be stepped through. */
export interface Steps {
  readonly length: number;
  /** The numbers of the frames in which an operation, an answer or a fault begins or ends, in order. */
  readonly landmarks: readonly number[];
  seek(number: number): Promise<Frame>;
}

/** A relative move in frames or in landmarks, a jump to a frame, or the request to quit. */
type Move = number | { readonly landmarks: number } | { readonly to: number } | 'end' | undefined;

const help =
  'n/→ next, p/← previous, f/b next/previous operation or fault, PgUp/PgDn 100 frames, g first, G last, 17G frame 17, q quit';
const keys: Readonly<Record<string, Move>> = {
  ...{ n: 1, right: 1, down: 1, space: 1, return: 1, p: -1, left: -1, up: -1, pagedown: 100, pageup: -100 },
  ...{ f: { landmarks: 1 }, b: { landmarks: -1 }, g: { to: 1 }, home: { to: 1 } },
  ...{ G: { to: Infinity }, end: { to: Infinity }, q: 'end', escape: 'end' },
} as const;

/**
 * Shows a run frame by frame. Without a terminal it reads lines: a key, a key and a repeat count, or a frame number.
 */
export async function stepThrough(steps: Steps): Promise<void> {
  const { stdin, stdout } = process;
  const isTerminal = stdin.isTTY && stdout.isTTY;
  let number = 1;
  const show = async (): Promise<void> => {
    const lines = [...renderFrame(await steps.seek(number), steps.length), ...(isTerminal ? [help] : [])];
    if (isTerminal) process.stdout.write('\u001b[2J\u001b[H');
    return writeOut(`${lines.join('\n')}\n`);
  };
  await show();
  for await (const move of isTerminal ? keysOf(stdin) : linesOf(stdin)) {
    if (move === 'end') return;
    if (move === undefined) {
      if (!isTerminal) process.stderr.write(`${help}, or a frame number\n`);
      continue;
    }
    number = Math.min(Math.max(1, target(steps, number, move)), steps.length);
    await show();
  }
}

function target({ landmarks, length }: Steps, from: number, move: Exclude<Move, 'end' | undefined>): number {
  if (typeof move === 'number') return from + move;
  if ('to' in move) return move.to;
  const ahead = landmarks.filter((number) => number > from);
  const behind = landmarks.filter((number) => number < from);
  return (
    (move.landmarks > 0 ? ahead[move.landmarks - 1] : behind.at(move.landmarks)) ?? (move.landmarks > 0 ? length : 1)
  );
}

function repeated(move: Move, times: number): Move {
  if (typeof move === 'number') return move * times;
  return typeof move === 'object' && 'landmarks' in move ? { landmarks: move.landmarks * times } : move;
}

async function* linesOf(input: NodeJS.ReadStream): AsyncGenerator<Move> {
  for await (const line of createInterface({ input })) {
    const [word = '', times = '1'] = line.trim().split(/\s+/);
    if (/^\d+$/.test(word)) yield { to: Number(word) };
    else yield repeated(word === '' ? 1 : keys[word], /^\d+$/.test(times) ? Number(times) : 1);
  }
}

/** A number before a key is a repeat count; before `G`, it is a frame number. */
async function* keysOf(input: NodeJS.ReadStream): AsyncGenerator<Move> {
  const pressed: string[] = [];
  let wake = (): void => {};
  let digits = '';
  const listen = (text: string | undefined, key: { readonly name?: string; readonly ctrl?: boolean }): void => {
    if (key.ctrl && key.name === 'c') pressed.push('q');
    else pressed.push(text === 'G' ? 'G' : (key.name ?? text ?? ''));
    wake();
  };
  emitKeypressEvents(input);
  input.setRawMode(true);
  input.on('keypress', listen);
  try {
    for (;;) {
      for (let key = pressed.shift(); key !== undefined; key = pressed.shift()) {
        if (/^\d$/.test(key)) digits += key;
        else {
          const number = digits === '' ? undefined : Number(digits);
          digits = '';
          yield key === 'G' && number !== undefined ? { to: number } : repeated(keys[key], number ?? 1);
        }
      }
      await new Promise<void>((resolve) => (wake = resolve));
    }
  } finally {
    input.off('keypress', listen);
    input.setRawMode(false);
    input.pause();
  }
}

/** How many messages in flight are listed individually. */
const messagesShown = 8;

/** Renders one frame: its events, the nodes and the messages in flight. */
function renderFrame({ number, time, lines, nodes, inFlight }: Frame, length: number): string[] {
  const more = inFlight.length - messagesShown;
  return [
    `── ${number} of ${length}, ${time.toFixed(3)} ms ──`,
    ...lines.map((line) => line.trim()),
    ...nodes.map(({ node, state, disk }) => `  ${node.padEnd(4)}${state.padEnd(7)}${disk.join(' · ')}`),
    ...inFlight
      .slice(0, messagesShown)
      .map(({ from, to, message, arrival }) => `  ${from} → ${to} at ${arrival.toFixed(3)}: ${typeOf(message)}`),
    ...(more > 0 ? [`  and ${more} more in flight`] : []),
  ];
}

function typeOf(message: unknown): string {
  return (message as { readonly type: string }).type;
}

// The steps that the hints of each exercise describe. They wait for messages and never for times, so they can also be
// carried out with the rule on.
import { read } from '../src/lessons/token-lessons.js';
import type { Action, RuleName } from '../src/run/script.js';
import { transfer, write } from './reading.js';

/** An action, `play` until time rests, or steps forwards until the page describes a message that matches. */
export type Step = Action | 'play' | RegExp;

/** A wait for a message fails after this many steps forwards. */
export const mostStepsForwards = 20;

const isolate = (server: string): Action => ({ type: 'split', group: [server] });
const payments = [transfer('S1', 'S2', 10), transfer('S3', 'S2', 20)];
/** With the rule on, S2 may refuse the block. */
const answerToAccept = /^(accepted|nack) from S2 to S1/;

export const solutions: Readonly<Record<RuleName, readonly Step[]>> = {
  'adopt-block': [
    ...payments,
    isolate('S3'),
    transfer('S1', 'S2', 150),
    answerToAccept,
    isolate('S1'),
    transfer('S3', 'S2', 150),
    'play',
  ],
  'keep-promise': [
    ...payments,
    { type: 'cut', server: 'S1', peer: 'S3' },
    transfer('S1', 'S2', 150),
    /^prepare from S1 to S2/,
    transfer('S3', 'S2', 150),
    answerToAccept,
    isolate('S1'),
    'play',
  ],
  'store-promise': [
    ...payments,
    isolate('S3'),
    transfer('S1', 'S2', 150),
    /^promise from S2 to S1/,
    isolate('S1'),
    transfer('S3', 'S2', 150),
    /^promise from S2 to S3/,
    { type: 'crash', server: 'S2' },
    { type: 'restart', server: 'S2' },
    isolate('S3'),
    answerToAccept,
    isolate('S1'),
    'play',
  ],
  'write-back': [
    write('old'),
    'play',
    isolate('S1'),
    write('new'),
    'play',
    isolate('S3'),
    read('S1'),
    'play',
    isolate('S1'),
    read('S3'),
    'play',
  ],
};

export function actionsIn(steps: readonly Step[]): Action[] {
  return steps.filter((step): step is Action => step !== 'play' && !(step instanceof RegExp));
}

import type { Binding, Place } from './action.js';

const filtered: readonly Place[] = ['ledger', 'log', 'registers', 'events', 'timeline'];
const tails: readonly Place[] = ['blocks', 'log', 'events', 'timeline'];

/** Keys of single views, and of the result and help panels. */
export const viewKeys: readonly Binding[] = [
  {
    keys: ['enter'],
    places: ['blocks'],
    action: { type: 'open' },
    hint: 'open',
    description: 'open the selected block',
  },
  {
    keys: ['s'],
    places: ['ledger'],
    action: { type: 'open' },
    hint: 'statement',
    description: 'show the statement of the selected account',
  },
  {
    keys: ['/'],
    places: filtered,
    action: { type: 'filter' },
    hint: 'filter',
    description: 'filter rows by text',
  },
  {
    keys: ['s'],
    places: ['log', 'performance', 'events'],
    action: { type: 'server' },
    hint: 'server',
    description: 'next server',
  },
  {
    keys: ['v'],
    places: ['events'],
    action: { type: 'level' },
    hint: 'level',
    description: 'change the minimum log level',
  },
  {
    keys: ['f'],
    places: tails,
    action: { type: 'follow' },
    hint: 'follow',
    description: 'jump to the newest entry and follow',
  },
  {
    keys: ['+', '='],
    places: ['timeline'],
    action: { type: 'zoom', by: 1 },
    hint: 'more',
    description: 'more detail: phases, messages, each end of a message',
  },
  { keys: ['-'], places: ['timeline'], action: { type: 'zoom', by: -1 }, hint: 'less', description: 'less detail' },
  {
    keys: ['a'],
    places: ['timeline'],
    action: { type: 'background' },
    description: 'show or hide background messages',
  },
  {
    keys: ['x'],
    places: ['timeline'],
    action: { type: 'export' },
    hint: 'export',
    description: 'export the timeline as SVG and JSON',
  },
  {
    keys: ['left'],
    places: ['ledger'],
    action: { type: 'sideways', by: -1 },
    hint: 'servers',
    description: 'scroll servers left',
  },
  { keys: ['right'], places: ['ledger'], action: { type: 'sideways', by: 1 }, description: 'scroll servers right' },
  {
    keys: ['up'],
    places: ['long result', 'help'],
    action: { type: 'scroll', motion: -1 },
    hint: 'scroll',
    description: 'scroll up',
  },
  {
    keys: ['down'],
    places: ['long result', 'help'],
    action: { type: 'scroll', motion: 1 },
    description: 'scroll down',
  },
  {
    keys: ['pageup'],
    places: ['long result', 'help'],
    action: { type: 'scroll', motion: 'page-up' },
    description: 'page up',
  },
  {
    keys: ['pagedown'],
    places: ['long result', 'help'],
    action: { type: 'scroll', motion: 'page-down' },
    description: 'page down',
  },
  { keys: ['esc'], places: ['result', 'help'], action: { type: 'close' }, hint: 'close', description: 'close' },
  { keys: ['?', 'q'], places: ['help'], action: { type: 'close' }, description: 'close' },
];

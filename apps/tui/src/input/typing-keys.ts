import type { Binding } from './action.js';

/** Keys while a command or a filter is typed; all others type themselves. */
export const typingKeys: readonly Binding[] = [
  {
    keys: ['enter'],
    places: ['command line', 'filter'],
    action: { type: 'submit' },
    hint: 'submit',
    description: 'run the command or apply the filter',
  },
  {
    keys: ['esc'],
    places: ['command line', 'filter'],
    action: { type: 'cancel' },
    hint: 'cancel',
    description: 'cancel',
  },
  {
    keys: ['tab'],
    places: ['command line'],
    action: { type: 'complete', by: 1 },
    hint: 'complete',
    description: 'complete; press again for the next match',
  },
  {
    keys: ['shift+tab'],
    places: ['command line'],
    action: { type: 'complete', by: -1 },
    description: 'previous match',
  },
  {
    keys: ['up'],
    places: ['command line'],
    action: { type: 'history', by: -1 },
    hint: 'history',
    description: 'previous command in the history',
  },
  {
    keys: ['down'],
    places: ['command line'],
    action: { type: 'history', by: 1 },
    description: 'next command in the history',
  },
  {
    keys: ['left', 'ctrl+b'],
    places: ['command line', 'filter'],
    action: { type: 'edit', edit: 'left' },
    description: 'move one character left',
  },
  {
    keys: ['right', 'ctrl+f'],
    places: ['command line', 'filter'],
    action: { type: 'edit', edit: 'right' },
    description: 'move one character right',
  },
  {
    keys: ['home', 'ctrl+a'],
    places: ['command line', 'filter'],
    action: { type: 'edit', edit: 'start' },
    description: 'move to the start of the line',
  },
  {
    keys: ['end', 'ctrl+e'],
    places: ['command line', 'filter'],
    action: { type: 'edit', edit: 'end' },
    description: 'move to the end of the line',
  },
  {
    keys: ['backspace'],
    places: ['command line', 'filter'],
    action: { type: 'edit', edit: 'backspace' },
    description: 'delete the previous character',
  },
  {
    keys: ['delete', 'ctrl+d'],
    places: ['command line', 'filter'],
    action: { type: 'edit', edit: 'delete' },
    description: 'delete the next character',
  },
  {
    keys: ['ctrl+w'],
    places: ['command line', 'filter'],
    action: { type: 'edit', edit: 'cut-word' },
    description: 'delete the previous word',
  },
  {
    keys: ['ctrl+u'],
    places: ['command line', 'filter'],
    action: { type: 'edit', edit: 'cut-to-start' },
    description: 'delete to the start of the line',
  },
  {
    keys: ['ctrl+k'],
    places: ['command line', 'filter'],
    action: { type: 'edit', edit: 'cut-to-end' },
    description: 'delete to the end of the line',
  },
];

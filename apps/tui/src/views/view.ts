import type { EventLevel, NodeId } from '@synod/kernel';
import type { CommandRow } from '../commands.js';
import { clamp } from '../layout/window.js';
import type { Size } from '../layout/line.js';
import type { PaneContent } from '../layout/pane.js';
import type { Region } from '../layout/region.js';
import { commandNamed } from '../input/completion.js';
import { registerNodes, type Model } from '../model/model.js';
import type { RegisterName } from '../model/register-rows.js';
import type { Want } from '../feed.js';

export const viewIds = [
  'cluster',
  'ledger',
  'blocks',
  'log',
  'registers',
  'performance',
  'events',
  'timeline',
] as const;
export type ViewId = (typeof viewIds)[number];

/** The state that keys change in a view. Each view reads the fields that it needs. */
export interface ViewState {
  /**
   * The selected row, or the last visible row of a growing list. Undefined for the first row, or to follow the newest.
   */
  readonly cursor: number | undefined;
  /** @internal In the timeline: which of the rows that have the cursor's time is selected, from 0. */
  readonly tie?: number;
  /** Columns that are scrolled away to the left, or rows of an opened item that are scrolled away to the top. */
  readonly left: number;
  /** Rows without this text are left out, case ignored. */
  readonly filter: string;
  /** The only server that is shown; undefined: all. */
  readonly server: NodeId | undefined;
  /** Events below it are left out. */
  readonly level: EventLevel;
  /** The selected row is opened. */
  readonly isOpen: boolean;
  /** The level of detail, from 0. */
  readonly zoom: number;
  /** Background messages are shown too. */
  readonly background: boolean;
}

export const freshView: ViewState = {
  cursor: undefined,
  left: 0,
  filter: '',
  server: undefined,
  level: 'info',
  isOpen: false,
  zoom: 0,
  background: false,
};

/** The input of views: the model and the available commands. */
export interface Scene {
  readonly model: Model;
  readonly commands: readonly CommandRow[];
  /** The command line whose result or completions are shown below the view; undefined if nothing is. */
  readonly command?: string | undefined;
  /** The rows that they take from the view. */
  readonly coveredRows?: number;
}

export type System = 'bank' | 'tokens';

/** The system that a command line is about; undefined if the line names no command. */
export function systemOfCommand(text: string, model: Model, commands: readonly CommandRow[]): System | undefined {
  const [word = '', ...values] = text.trim().toLowerCase().split(/\s+/);
  const command = commandNamed(word, commands);
  if (!command) return undefined;
  const namesTokenServer = registerNodes(model).some(({ id }) => values.includes(id.toLowerCase()));
  return namesTokenServer || command.name.includes('Token') ? 'tokens' : 'bank';
}

/** Rows up or down, or to an end. */
export type Motion = number | 'first' | 'last';

export interface View {
  readonly id: ViewId;
  readonly title: string;
  /** For narrow terminals. */
  readonly short: string;
  /** The system without which the view has nothing to show. */
  readonly needs?: System;
  /** Returns the view's content as a region of exactly `size`. */
  draw(scene: Scene, state: ViewState, size: Size): Region;
  /** The state after a motion. */
  move(model: Model, state: ViewState, motion: Motion, size: Size): ViewState;
  /** The state in which the selected row is opened; undefined if there is none. Default: `isOpen` is set. */
  open?(model: Model, state: ViewState): ViewState | undefined;
  /** The state after a key to the left or right. Default: the columns of the servers scroll. */
  sideways?(model: Model, state: ViewState, by: 1 | -1): ViewState;
  /** The token or register that is selected, in a view that lists them. */
  selectedRegister?(model: Model, state: ViewState): RegisterName | undefined;
  /** The extra data that the feed should deliver for this view. */
  want(model: Model, state: ViewState, size: Size, scene?: Scene): Want | undefined;
}

/** A view that is one pane. Each `size` that it gets is the room inside its frame. */
export interface PaneView extends Omit<View, 'draw'> {
  draw(scene: Scene, state: ViewState, size: Size): PaneContent;
}

/** `  filter "s1"`, or nothing. */
export function showFilter({ filter }: ViewState): string {
  return filter === '' ? '' : `  filter ${JSON.stringify(filter)}`;
}

/** The cursor after a motion in a list of `length` rows. */
export function moveCursor(cursor: number, length: number, motion: Motion): number {
  if (motion === 'first') return 0;
  return clamp(motion === 'last' ? length - 1 : cursor + motion, 0, Math.max(0, length - 1));
}

/** As `moveCursor`, for a growing list. Returns undefined at the end, to follow new rows. */
export function moveTail(cursor: number | undefined, length: number, motion: Motion): number | undefined {
  const moved = moveCursor(cursor ?? length - 1, length, motion);
  return moved >= length - 1 ? undefined : moved;
}

export function matches(filter: string, ...texts: readonly string[]): boolean {
  if (filter === '') return true;
  const wanted = filter.toLowerCase();
  return texts.some((text) => text.toLowerCase().includes(wanted));
}

/** `>` before the selected row, for users who cannot see the colour. */
export function pointer(isSelected: boolean): string {
  return isSelected ? '>' : ' ';
}

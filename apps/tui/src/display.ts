import type { KeyPress } from './input/key-presses.js';
import type { Size } from './layout/line.js';
import type { ScreenLayout } from './layout/screen-layout.js';

/** The content of a full-screen terminal, and what it does with keys. */
export interface Display {
  /** Calls `listener` whenever there is something new to draw, until the returned function is called. */
  readonly subscribe: (listener: () => void) => () => void;
  /** For React: returns the same value until the listeners are called. */
  readonly shown: () => unknown;
  /** The regions of what is shown. */
  layout(): ScreenLayout;
  press(key: KeyPress): void;
  resize(size: Size): void;
  /** Receives a line that this process tried to print, which would have broken the screen. */
  print(line: string): void;
  close(): void;
}

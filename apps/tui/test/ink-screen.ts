import { PassThrough } from 'node:stream';
import { render, type Instance } from 'ink';
import { createElement } from 'react';
import { App } from '../src/components/app.js';
import type { Display } from '../src/display.js';
import type { ScreenLayout } from '../src/layout/screen-layout.js';

/** The components, mounted in Ink without a frame limit. */
export class InkScreen {
  /** What Ink has written, which is one frame for each time that it has laid the screen out. */
  readonly frames: string[] = [];
  readonly #stdout = Object.assign(new PassThrough(), {
    columns: 0,
    write: (frame: string) => this.frames.push(frame),
  });
  readonly #listeners = new Set<() => void>();
  readonly #ink: Instance;
  #layout: ScreenLayout;

  constructor(layout: ScreenLayout, isColoured = false) {
    this.#layout = layout;
    this.#stdout.columns = layout.size.columns;
    const session: Pick<Display, 'subscribe' | 'shown' | 'layout'> = {
      subscribe: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
      shown: () => this.#layout,
      layout: () => this.#layout,
    };
    const app = createElement(App, { session: session as Display, theme: { isColoured } });
    this.#ink = render(app, { stdout: this.#stdout as never, debug: true, patchConsole: false });
  }

  get lines(): string[] {
    return this.frames.at(-1)!.split('\n');
  }

  /** Updates the mounted components, also to another size. */
  async show(layout: ScreenLayout): Promise<void> {
    this.#layout = layout;
    this.#stdout.columns = layout.size.columns;
    for (const listener of this.#listeners) listener();
    await new Promise((resolve) => setImmediate(resolve));
  }

  close(): void {
    // Ink would draw once more.
    this.#stdout.columns = 1;
    this.#ink.rerender(null);
    this.#ink.unmount();
    this.#ink.cleanup();
  }
}

/** The lines that Ink renders, without colours and without the spaces at their ends. */
export function rendered(layout: ScreenLayout): string[] {
  const screen = new InkScreen(layout);
  const { lines } = screen;
  screen.close();
  return lines;
}

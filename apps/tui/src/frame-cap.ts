/** The limit on frames per second. Faster changes are drawn together. */
export const maxFps = 15;

const frameMs = Math.ceil(1000 / maxFps);

/** The interval between frames when only statistics change. */
export const calmMs = 1_000;

/** Calls `draw` soon after `request`, however often that is called, with at least one frame's time between two calls. */
export class FrameCap {
  readonly #draw: () => void;
  #timer: NodeJS.Timeout | undefined;
  /** When the timer fires. */
  #atMs = Infinity;
  #lastMs = -Infinity;

  constructor(draw: () => void) {
    this.#draw = draw;
  }

  /** `gapMs` is the minimum time since the previous frame. */
  request(gapMs = frameMs): void {
    const now = performance.now();
    const atMs = Math.max(now, this.#lastMs + gapMs);
    if (atMs >= this.#atMs) return;
    clearTimeout(this.#timer);
    this.#atMs = atMs;
    this.#timer = setTimeout(() => this.flush(), atMs - now);
  }

  /** Draws now. */
  flush(): void {
    this.cancel();
    this.#lastMs = performance.now();
    this.#draw();
  }

  cancel(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#atMs = Infinity;
  }
}

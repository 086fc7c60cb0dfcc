import { span, type Line } from '../../layout/line.js';

/** What the Next line says. */
export interface Step {
  /** What has just happened or holds now, and why. */
  readonly why?: string | undefined;
  /** What to press or type next. */
  readonly action: Line;
}

/** Marks what the user presses or types. */
export function key(text: string): Line {
  return [span(text, 'accent')];
}

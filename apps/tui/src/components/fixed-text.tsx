import { createElement, memo, type ReactElement } from 'react';

interface FixedTextProps {
  readonly width: number;
  readonly height: number;
  readonly children: string;
}

/**
 * Ink's `Text`, with a given size. Use it for all text.
 *
 * Ink 6 remembers every text that it has measured for as long as the process lives, so a counter in a `Text` is a leak.
 * Yoga does not measure a leaf whose width and height are both given. `Text` has no such props, so this uses the
 * element behind it, which is not public. `fixed-text.test.tsx` fails if an upgrade of Ink breaks that.
 */
export const FixedText = memo(function FixedText({ width, height, children }: FixedTextProps): ReactElement {
  // Ink overestimates the width of some scripts, and would wrap them. So the box is too wide, and a negative margin
  // cancels the extra width.
  const spare = 2 * children.length;
  const style = { width: width + spare, marginRight: -spare, height, flexShrink: 0 };
  return createElement('ink-text', { style }, children);
});

import { memo, useSyncExternalStore } from 'react';
import { Box, Transform } from 'ink';
import type { Display } from './display.js';
import { paint, type Theme } from './theme.js';

/**
 * The root component. It renders one element per screen line and nothing off screen, so that Ink can compare the lines
 * with the previous frame and write only the difference.
 */
export function App({ session, theme }: { readonly session: Display; readonly theme: Theme }) {
  useSyncExternalStore(session.subscribe, session.shown);
  const { lines, size } = session.draw();
  return <Frame text={lines.map((one) => paint(one, theme)).join('\n')} columns={size.columns} rows={size.rows} />;
}

/** Memoised, because the model changes many times a second but the visible text rarely does. */
const Frame = memo(function Frame({ text, columns, rows }: { text: string; columns: number; rows: number }) {
  return (
    <Box flexDirection="column" width={columns} height={rows}>
      {text.split('\n').map((one, i) => (
        <Row key={i} text={one} />
      ))}
    </Box>
  );
});

/**
 * One line, which already fits the screen. Ink remembers every text that it has measured for as long as the process
 * lives. So it is given a placeholder to measure, and the line takes its place when the frame is written.
 */
function Row({ text }: { readonly text: string }) {
  return <Transform transform={() => text}>.</Transform>;
}

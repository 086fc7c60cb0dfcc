import { memo, useSyncExternalStore } from 'react';
import { Box, Text } from 'ink';
import type { Display } from './display.js';
import { paint, type Theme } from './theme.js';

/**
 * The terminal. Each line of the screen is one text, and no component stands for what can not be seen: Ink compares the
 * lines with those of the frame before and writes what is different.
 */
export function App({ session, theme }: { readonly session: Display; readonly theme: Theme }) {
  useSyncExternalStore(session.subscribe, session.shown);
  const { lines, size } = session.draw();
  return <Frame text={lines.map((one) => paint(one, theme)).join('\n')} columns={size.columns} rows={size.rows} />;
}

/** What is known changes many times a second, what is seen of it rarely: React and Ink do nothing for the same text. */
const Frame = memo(function Frame({ text, columns, rows }: { text: string; columns: number; rows: number }) {
  return (
    <Box flexDirection="column" width={columns} height={rows}>
      {text.split('\n').map((one, i) => (
        <Text key={i} wrap="truncate">
          {one}
        </Text>
      ))}
    </Box>
  );
});

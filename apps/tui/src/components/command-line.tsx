import type { ReactElement } from 'react';
import { Box } from 'ink';
import type { CommandLineLayout } from '../layout/screen-layout.js';
import { Row } from './row.js';

/** The line where commands and filters are typed. A long error lies over the rows above it. */
export function CommandLine({ prompt }: { readonly prompt: CommandLineLayout }): ReactElement {
  const { line, error } = prompt;
  return (
    <Box height={1} flexShrink={0}>
      <Box position="absolute" marginTop={-error.size.rows} flexDirection="column">
        {error.lines.map((part, i) => (
          <Row key={i} line={part} />
        ))}
      </Box>
      <Row line={line} />
    </Box>
  );
}

import type { ReactElement } from 'react';
import { Box } from 'ink';
import { nextLabel, type NextLineLayout } from '../layout/screen-layout.js';
import { Row, Rows } from './row.js';

/** The Next line suggests a step to the user. The reason for that step stands above it. */
export function NextLine({ advice }: { readonly advice: NextLineLayout }): ReactElement {
  const { rows, why, action } = advice;
  return (
    <Box flexDirection="column" justifyContent="flex-end" height={rows} flexShrink={0}>
      <Rows region={why} />
      {action.lines.length > 0 && (
        <Box>
          <Row line={nextLabel} />
          <Rows region={action} />
        </Box>
      )}
    </Box>
  );
}

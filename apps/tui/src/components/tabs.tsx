import type { ReactElement } from 'react';
import { Box } from 'ink';
import type { Line } from '../layout/line.js';
import { Row } from './row.js';

/** A tab for each view that the cluster can fill. */
export function Tabs({ tabs }: { readonly tabs: readonly Line[] }): ReactElement {
  return (
    <Box height={1} flexShrink={0}>
      {tabs.map((tab, i) => (
        <Row key={i} line={tab} />
      ))}
    </Box>
  );
}

import type { ReactElement } from 'react';
import { Box } from 'ink';
import type { Bar } from '../layout/screen-layout.js';
import { Row } from './row.js';

/** The cluster's name and state at the left, and its progress or its leader at the right. */
export function Header({ header }: { readonly header: Bar }): ReactElement {
  return (
    <Box height={1} flexShrink={0} justifyContent="space-between">
      <Row line={header.left} />
      <Row line={header.right} />
    </Box>
  );
}

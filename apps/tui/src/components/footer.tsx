import type { ReactElement } from 'react';
import { Box, Spacer } from 'ink';
import type { Bar } from '../layout/screen-layout.js';
import { Row } from './row.js';

/** The keys that matter here, or the preview of the command that is being typed. */
export function Footer({ footer }: { readonly footer: Bar }): ReactElement {
  return (
    <Box height={1} flexShrink={0}>
      <Row line={footer.left} />
      <Spacer />
      <Row line={footer.right} />
    </Box>
  );
}

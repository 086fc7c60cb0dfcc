import { use, type ReactElement } from 'react';
import { Box } from 'ink';
import { trimEnd, type Line } from '../layout/line.js';
import type { RowsRegion } from '../layout/region.js';
import { lineWidth, withoutInvisible } from '../layout/width.js';
import { paint } from '../theme.js';
import { FixedText } from './fixed-text.js';
import { ThemeContext } from './theme-context.js';

/** One line of text, in the colours of the theme. Ink would give a cell to an invisible character, so those are left out. */
export function Row({ line }: { readonly line: Line }): ReactElement {
  const theme = use(ThemeContext);
  return (
    <FixedText width={lineWidth(line)} height={1}>
      {withoutInvisible(paint(line, theme))}
    </FixedText>
  );
}

/** Lines one below the other. The spaces at their ends are left out, because each character costs Ink time. */
export function Rows({ region }: { readonly region: RowsRegion }): ReactElement {
  const { size, lines } = region;
  return (
    <Box flexDirection="column" width={size.columns} height={size.rows} flexShrink={0}>
      {lines.map((line, i) => (
        <Row key={i} line={trimEnd(line)} />
      ))}
    </Box>
  );
}

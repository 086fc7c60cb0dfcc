import { use, useMemo, type ReactElement, type ReactNode } from 'react';
import { Box, type BoxProps } from 'ink';
import { line } from '../layout/line.js';
import { edgeColumns, insideOf } from '../layout/pane.js';
import type { Border, Outline } from '../layout/region.js';
import { paint, type Theme } from '../theme.js';
import { FixedText } from './fixed-text.js';
import { Row } from './row.js';
import { ThemeContext } from './theme-context.js';

interface PaneProps {
  readonly outline: Outline;
  readonly children: ReactNode;
}

/** A box with a round border, or with only its upper edge. The labels are absolute boxes that lie over the border. */
export function Pane({ outline, children }: PaneProps): ReactElement {
  const { size, border, title, note, remark, inset } = outline;
  const theme = use(ThemeContext);
  const borderStyle = useMemo(() => roundBorder(border, theme), [border, theme]);
  const hasSides = border === 'frame';
  const hasBottom = hasSides && size.rows > 1;
  const { rows } = insideOf(size, border);
  return (
    <Box
      // Ink 6.6 keeps the room of an edge that is switched off, so another set of edges needs another box.
      key={`${hasSides} ${hasBottom}`}
      width={size.columns}
      height={size.rows}
      flexShrink={0}
      justifyContent="space-between"
      borderStyle={borderStyle}
      borderLeft={hasSides}
      borderRight={hasSides}
      borderBottom={hasBottom}
    >
      {children}
      {/* The margin before the right edge has the border's style. */}
      {hasSides && (
        <FixedText width={1} height={rows}>
          {Array<string>(rows).fill(quiet(' ', theme)).join('\n')}
        </FixedText>
      )}
      <Box position="absolute" marginTop={-1} width={edgeColumns(outline)} paddingX={inset}>
        <Row line={title} />
        <Box flexGrow={1} justifyContent="flex-end">
          <Row line={note} />
        </Box>
      </Box>
      {hasBottom && (
        <Box position="absolute" marginTop={rows} marginLeft={inset}>
          <Row line={remark} />
        </Box>
      )}
    </Box>
  );
}

/**
 * Ink's style `round`, in the colour of the theme. A frame's left corner switches the colour on, and its right corner
 * switches it off, because escape codes around each `─` would cost Ink time.
 */
function roundBorder(border: Border, theme: Theme): NonNullable<BoxProps['borderStyle']> {
  const [on, off] = quiet('─', theme).split('─');
  return {
    topLeft: `${on}╭`,
    top: border === 'frame' ? '─' : `${on}─${off}`,
    topRight: `╮${off}`,
    left: `${on}│${off}`,
    right: `${on}│${off}`,
    bottomLeft: `${on}╰`,
    bottom: '─',
    bottomRight: `╯${off}`,
  };
}

function quiet(text: string, theme: Theme): string {
  return paint(line(text, 'quiet'), theme);
}

import type { ReactElement } from 'react';
import { Box } from 'ink';
import type { Region } from '../layout/region.js';
import { Menu } from './menu.js';
import { Pane } from './pane.js';
import { Rows } from './row.js';

/** Lays out the region that a view has returned, and the regions within it. */
export function View({ region }: { readonly region: Region }): ReactElement {
  switch (region.kind) {
    case 'group':
      return (
        <Box flexDirection={region.direction} width={region.size.columns} height={region.size.rows} flexShrink={0}>
          {region.parts.map((part, i) => (
            <View key={i} region={part} />
          ))}
        </Box>
      );
    case 'pane':
      return (
        <Pane outline={region}>
          <View region={region.body} />
        </Pane>
      );
    case 'menu':
      return <Menu menu={region} />;
    case 'rows':
      return <Rows region={region} />;
  }
}

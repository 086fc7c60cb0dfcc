import type { ReactElement } from 'react';
import { Box } from 'ink';
import { menuGap, type MenuRegion } from '../layout/region.js';
import { Pane } from './pane.js';
import { Rows } from './row.js';

/** The main commands, in columns. */
export function Menu({ menu }: { readonly menu: MenuRegion }): ReactElement {
  return (
    <Pane outline={menu}>
      <Box columnGap={menuGap}>
        {menu.columns.map((column, i) => (
          <Rows key={i} region={column} />
        ))}
      </Box>
    </Pane>
  );
}

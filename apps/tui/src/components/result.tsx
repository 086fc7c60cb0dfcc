import type { ReactElement } from 'react';
import type { PaneRegion } from '../layout/region.js';
import { Pane } from './pane.js';
import { View } from './view.js';

/** The output of a command below the view, or the completions while one is typed. */
export function Result({ result }: { readonly result: PaneRegion }): ReactElement {
  return (
    <Pane outline={result}>
      <View region={result.body} />
    </Pane>
  );
}

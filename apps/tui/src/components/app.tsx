import type { ReactElement } from 'react';
import type { Display } from '../display.js';
import type { Theme } from '../theme.js';
import { Screen } from './screen.js';
import { ThemeContext } from './theme-context.js';
import { useScreenLayout } from './use-screen-layout.js';

/** The root component, for a session and for the screens of the store and the replica. */
export function App({ session, theme }: { readonly session: Display; readonly theme: Theme }): ReactElement {
  const layout = useScreenLayout(session);
  return (
    <ThemeContext value={theme}>
      <Screen layout={layout} />
    </ThemeContext>
  );
}

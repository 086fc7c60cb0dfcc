import { createContext } from 'react';
import type { Theme } from '../theme.js';

/**
 * Text and borders take their colours from here. Ink's colour props are not used, because they follow the process, and
 * not the `env` that the caller has given.
 */
export const ThemeContext = createContext<Theme>({ isColoured: false });

import type { drawApp } from './draw-app.js';

/** If one of these is set when Ink is loaded, it draws nothing until it exits, even on a terminal. */
const ciVariables = ['CI', 'CONTINUOUS_INTEGRATION'];

/** Loads the code that draws with Ink, which is slow to load. The environment is as before when it resolves. */
export async function loadInk(): Promise<{ readonly drawApp: typeof drawApp }> {
  const hidden = Object.entries(process.env).filter(([name]) => ciVariables.includes(name));
  for (const [name] of hidden) delete process.env[name];
  try {
    return await import('./draw-app.js');
  } finally {
    for (const [name, value] of hidden) process.env[name] = value;
  }
}

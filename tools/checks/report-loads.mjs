// For `node --import`: prints the loaded files as the last line of the output. A parent can ask earlier, by any message.
import { Session } from 'node:inspector';

/** @type {Set<string>} */
const files = new Set();
const session = new Session();
session.connect();
session.on('Debugger.scriptParsed', ({ params: { url } }) => {
  if (/^file:.*\.[cm]?js$/.test(url) && url !== import.meta.url) files.add(url);
});
// It listens from the start, because V8 forgets a module whose code nothing refers to.
session.post('Debugger.enable');

export const loadedFiles = () => [...files];

process.on('exit', () => {
  session.disconnect();
  console.log(JSON.stringify(loadedFiles()));
});
process.on('message', () => process.send?.(loadedFiles()));

export { inFile } from '../text/in-file.js';
export { quoted, shownName, shownTag } from '../text/one-line.js';
export { table } from '../text/table.js';

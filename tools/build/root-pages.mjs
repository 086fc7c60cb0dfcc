// `node root-pages.mjs replace` before the root package is packed, and `restore` afterwards.
import { packedPagesOfRoot } from './packed-pages.mjs';
import { replaceFiles, restoreFiles } from './replaced-files.mjs';

if (process.argv[2] === 'replace') replaceFiles(packedPagesOfRoot());
else restoreFiles();

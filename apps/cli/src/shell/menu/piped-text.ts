import { Readable } from 'node:stream';
import { utf8Pieces } from '@synod/kernel/text';
import { inFile } from '../../commands/in-file.js';

/** Piped menu commands in UTF-8: PowerShell writes them in UTF-16. */
export function pipedText(input: Readable): Readable {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    try {
      yield* utf8Pieces(input, 'plain text');
    } catch (error) {
      // After `quit`, the input is destroyed while it is still open.
      if ((error as NodeJS.ErrnoException).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw inFile('stdin', error, 'text');
    }
  }
  // The menu reports errors while it reads. Those in what follows `quit` do not matter.
  return Readable.from(pieces(), { objectMode: false }).on('error', () => undefined);
}

/**
 * Synchronized output, DEC private mode 2026, which other terminals ignore.
 * https://gist.github.com/christianparpart/d8a62cc1ab659194337d73e399004036
 */
const holdScreen = '\u001b[?2026h';
const releaseScreen = '\u001b[?2026l';
const wrapOff = '\u001b[?7l';
const wrapOn = '\u001b[?7h';
const eraseRow = '\u001b[K';

/**
 * Writes frames to an empty screen, so that they look the same in every terminal.
 *
 * Terminals disagree on the width of Hindi, of some emoji and even of borders. So a changed row is written whole, and no
 * row wraps. Ink's own updates begin in the middle of a row, at the column that Ink has computed.
 */
export class FrameWriter {
  readonly #terminal: NodeJS.WritableStream;
  #shownRows: readonly string[] = [];

  constructor(terminal: NodeJS.WritableStream) {
    this.#terminal = terminal;
  }

  /** Replaces the rows that differ from the previous frame, in one write. */
  write(frame: string): void {
    const rows = frame.split('\n');
    const rowCount = Math.max(rows.length, this.#shownRows.length);
    let changes = '';
    for (let index = 0; index < rowCount; index++) {
      if (rows[index] === this.#shownRows[index]) continue;
      // Erase first. After a full row, XTerm keeps the cursor on the last cell, and would erase the right border.
      changes += moveToRow(index) + eraseRow + (rows[index] ?? '');
    }
    this.#shownRows = rows;
    if (changes === '') return;

    // What another program writes on the terminal then begins below the frame.
    changes += moveToRow(rows.length);
    // Wrapping is on again between frames, so that no way of ending the process has to restore it.
    this.#terminal.write(holdScreen + wrapOff + changes + wrapOn + releaseScreen);
  }
}

function moveToRow(index: number): string {
  return `\u001b[${index + 1};1H`;
}

import { clean } from '../layout/clean.js';
import { join, line, span, type Line } from '../layout/line.js';
import { begin, end, fit, widthOf } from '../layout/width.js';
import { edit, type Editor } from '../input/line-editor.js';
import type { Ui } from '../ui/ui.js';

/** The line where commands and filters are typed. Otherwise it shows a note or a hint. */
export function commandLine({ mode, editor, note, size }: Ui): Line {
  const { columns } = size;
  switch (mode) {
    case 'command line':
      return fit(join(span(': ', 'accent'), withCursor(editor, columns - 3)), columns);
    case 'filter':
      return fit(join(span('/ ', 'accent'), withCursor(editor, columns - 3)), columns);
    case 'help':
      return line('');
    case 'view':
      return fit(
        note === '' ? line(' > type a command, by its name or its number', 'quiet') : line(note, 'accent'),
        columns,
      );
  }
}

/** The text around the cursor, with the character under the cursor inverted. */
function withCursor(editor: Editor, columns: number): Line {
  const { text } = editor;
  const next = edit(editor, 'right').cursor;
  const at = clean(text.slice(editor.cursor, next)) || ' ';
  const before = end(clean(text.slice(0, editor.cursor)), columns - widthOf(at));
  const after = begin(clean(text.slice(next)), columns - widthOf(before) - widthOf(at));
  return join(before, { ...span(at), inverse: true }, after);
}

import { clean } from '../../layout/clean.js';
import { blank, join, line, span, type Line, type Style } from '../../layout/line.js';
import { clock } from '../../layout/text.js';
import { wrap } from '../../layout/wrap.js';
import { outcomeOf, topicOf, type Arrow } from '../../model/arrows.js';
import { messageType } from './message-types.js';
import { arrowsIn, type TimelineRow } from './timeline-rows.js';

/** What the messages of a row carried, and what each receiver did. Contents that are the same for all come once. */
export function rowDetail(row: TimelineRow, nowUs: number, columns: number): Line[] {
  if (row.kind === 'state') return [line(`${row.server} was seen to be ${row.state} at ${clock(row.timeUs / 1000)}.`)];
  const arrows = inOrderOfHandling(arrowsIn(row));
  const [first] = arrows;
  if (!first) return [];
  const isShared = arrows.every(({ contents }) => contents?.join('\n') === first.contents?.join('\n'));
  const lines = paragraph(topicOf(first), 0, columns, 'strong');
  if (isShared) lines.push(...contentLines(first, columns), blank);
  for (const arrow of arrows) {
    lines.push(title(arrow));
    if (!isShared) lines.push(...contentLines(arrow, columns));
    lines.push(...paragraph(sentenceOf(arrow, nowUs), 2, columns));
  }
  return lines;
}

/** Replies are counted as they arrive, so they are listed in that order. */
function inOrderOfHandling(arrows: readonly Arrow[]): readonly Arrow[] {
  if (!arrows.some(({ type }) => messageType(type).isReply)) return arrows;
  const arrivalOf = ({ receivedUs }: Arrow): number => receivedUs ?? Number.MAX_SAFE_INTEGER;
  return arrows.toSorted((a, b) => arrivalOf(a) - arrivalOf(b));
}

function title({ type, from, to, sentUs, receivedUs }: Arrow): Line {
  const isTimed = sentUs !== undefined && receivedUs !== undefined;
  const took = isTimed ? `  ${((receivedUs - sentUs) / 1000).toFixed(1)} ms` : '';
  return join(span(type, messageType(type).style), span(` ${from} → ${to}`, 'strong'), span(took, 'quiet'));
}

/** A line that only repeats the subject is left out. */
function contentLines({ contents, subject }: Arrow, columns: number): Line[] {
  if (!contents) return paragraph('The servers do not report its contents.', 2, columns, 'quiet');
  return contents.filter((text) => text !== subject).flatMap((text) => paragraph(text, 2, columns, 'accent'));
}

function sentenceOf(arrow: Arrow, nowUs: number): string {
  const { to, reaction } = arrow;
  switch (outcomeOf(arrow, nowUs)) {
    case 'arrived':
      return reaction ?? `${to} received it, but does not report what it did.`;
    case 'under way':
      return `${to} has not handled it yet.`;
    case 'lost':
      return `${to} was not seen to receive it. A server may be down, cut off or silent.`;
    case 'not seen':
      return `${to} was not traced yet, so it is unknown what it did.`;
  }
}

function paragraph(text: string, indent: number, columns: number, style?: Style): Line[] {
  return wrap(clean(text), columns - indent).map((part) => line(' '.repeat(indent) + part, style));
}

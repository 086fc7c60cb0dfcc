// Results of the `synod kv` commands, as `--json` prints them (docs/reference/formats.md) and as text.
import { isUtf8 } from 'node:buffer';
import type { Entry, WatchEvent } from '@synod/kv';
import { quoted, shownName } from '@synod/lab/internal/text';

/** A key or a value that is not UTF-8 is null, and is given in base64. */
interface KeyAnswer {
  readonly key: string | null;
  readonly keyBase64?: string;
}

interface EntryAnswer extends KeyAnswer, Pick<Entry, 'version' | 'createRevision' | 'modRevision'> {
  readonly value: string | null;
  readonly base64?: string;
  /** In hexadecimal. */
  readonly lease: string | null;
}

type EventAnswer = Pick<WatchEvent, 'type' | 'revision'> & (KeyAnswer | EntryAnswer);

export function keyAnswer({ key, keyBytes }: Entry | WatchEvent): KeyAnswer {
  return isUtf8(keyBytes) ? { key } : { key: null, keyBase64: Buffer.from(keyBytes).toString('base64') };
}

export function entryAnswer(entry: Entry): EntryAnswer {
  const { value, bytes, version, createRevision, modRevision, lease } = entry;
  const content = isUtf8(bytes) ? { value } : { value: null, base64: Buffer.from(bytes).toString('base64') };
  return { ...keyAnswer(entry), ...content, version, createRevision, modRevision, lease: lease?.toString(16) ?? null };
}

export function eventAnswer(event: WatchEvent): EventAnswer {
  return { type: event.type, revision: event.revision, ...(event.entry ? entryAnswer(event.entry) : keyAnswer(event)) };
}

export function shownKey({ key, keyBase64 }: KeyAnswer): string {
  return key === null ? `base64 ${keyBase64}` : shownName(key);
}

/** `colour "blue"` */
export function renderEntry(entry: EntryAnswer): [string] {
  return [`${shownKey(entry)} ${entry.value === null ? `base64 ${entry.base64}` : quoted(entry.value)}`];
}

/** `7 put colour "blue"` */
export function renderEvent(event: EventAnswer): string[] {
  return [`${event.revision} ${event.type} ${'value' in event ? renderEntry(event)[0] : shownKey(event)}`];
}

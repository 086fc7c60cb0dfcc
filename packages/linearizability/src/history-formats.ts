import { EdnParser, firstForm } from './edn.js';
import { historyError, readObject } from './event.js';

/** Gets the fields of one event, and the line in which it begins. */
type Take = (fields: Record<string, unknown>, line: number) => void;

/** Finds the events in the lines of one file. Both methods throw `SynodError` `invalid_argument`. */
export interface Format {
  add(text: string, line: number): void;
  end(): void;
}

/** The format of a file that begins with this text; undefined if it takes more lines to decide. */
export function formatOf(beginning: string, take: Take): Format | undefined {
  const [, brackets, rest] = /^([\s([{]*)(.*)/s.exec(beginning)!;
  if (rest === '') return undefined;
  if (/^(?:;|#_|#[a-z][\w.-]*[./][\w-]+\s*\{)/i.test(rest!) || (brackets!.includes('{') && rest!.startsWith(':')))
    return edn(take);
  return brackets!.includes('{') || rest!.startsWith(']') ? jsonLines(take) : jepsenLog(take);
}

export function jsonLines(take: Take): Format {
  let isFirst = true;
  return {
    add(text, line) {
      const trimmed = text.trim();
      if (trimmed === '') return;
      if (isFirst && /^\[\s*(\{|$)/.test(trimmed)) {
        throw historyError(line, "this is a JSON array: write one object per line, for example with jq -c '.[]'");
      }
      isFirst = false;
      take(readObject(trimmed, line), line);
    },
    end() {},
  };
}

/** Maps, alone or in a vector or list. Their order is what Jepsen's own checkers go by, so `:time` is ignored. */
function edn(take: Take): Format {
  const parser = new EdnParser((form, line) => {
    if (typeof form !== 'object' || form === null || Array.isArray(form) || 'symbol' in form) {
      throw historyError(line, 'is not an EDN map');
    }
    const { process, type, f, key, value, mismatch } = form as Record<string, unknown>;
    take({ process, type, f, key, value, mismatch }, line);
  }, true);
  return { add: (text, line) => parser.add(text, line), end: () => parser.end() };
}

/** Process, type, function, and the value with perhaps an error behind it. */
const operationLine = /(?<!\S)(\d+|:nemesis)\s+:(invoke|ok|fail|info)\s+:(\S+)(.*)/s;
const damagedLine = /(?:^\s*|jepsen\.(?:util|print)[\s:-]+)\d+\s+:/;

/** Jepsen's `jepsen.log`, with any prefix before an operation, or its `history.txt`, with none. */
function jepsenLog(take: Take): Format {
  let firstLine: number | undefined;
  let hasPrefixes: boolean | undefined;
  return {
    add(text, line) {
      if (text.trim() !== '') firstLine ??= line;
      // The analysis at the end of a log repeats operations, without a prefix.
      if (hasPrefixes && /^\s*(?:\d+|:nemesis)\s+:/.test(text)) return;
      const match = operationLine.exec(text);
      if (!match) {
        if (damagedLine.test(text)) throw historyError(line, 'is not an operation such as 0 :invoke :write 1');
        return;
      }
      hasPrefixes ??= text.slice(0, match.index).trim() !== '';
      const [, process, type, f, rest] = match;
      const needsValue = process !== ':nemesis' && (type === 'invoke' || type === 'ok');
      const value = needsValue ? firstForm(rest!, line) : null;
      if (value === undefined) throw historyError(line, 'value: is missing: write nil if there is none');
      take({ process, type, f, value }, line);
    },
    end() {
      if (hasPrefixes !== undefined) return;
      throw historyError(firstLine!, 'is not JSON or EDN, and no line is an operation of a Jepsen log');
    },
  };
}

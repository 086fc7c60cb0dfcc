import { format, stripVTControlCharacters } from 'node:util';

const methods = ['log', 'info', 'debug', 'warn', 'error'] as const;
/** The methods that print to stderr. Node prints its warnings with `console.error`. */
const complaints: readonly string[] = ['warn', 'error'];
/** How many characters of stderr are kept. The last ones are kept, because they show how the process ended. */
const kept = 100_000;
/** Node prints this line after its first warning. On a screen that shows only the last line, it would hide the warning. */
const traceHint = /^\(Use `.+ --trace-(warnings|deprecation) /;

/**
 * Captures all other output of this process (`console`, Node's warnings, writes to stderr), which would break the
 * screen. Output that is only escape sequences is ignored. `restore` prints the captured stderr, up to a limit.
 */
export function divertOutput(taken: (line: string) => void): { restore(): void } {
  const { stderr } = process;
  const write = stderr.write.bind(stderr);
  const originals = methods.map((method) => [method, console[method].bind(console)] as const);
  let isOver = false;
  let onStderr = '';
  const take = (text: string) => {
    for (const line of stripVTControlCharacters(text).split('\n')) {
      if (line.trim() !== '' && !traceHint.test(line)) taken(line);
    }
  };
  const keep = (text: string) => {
    if (stripVTControlCharacters(text).trim() !== '') onStderr = (onStderr + text).slice(-kept);
  };
  for (const [method, original] of originals) {
    console[method] = (...words: unknown[]) => {
      // Node keeps the method that it found at its first warning, so this may be called after `restore`.
      if (isOver) return original(...words);
      const text = format(...words);
      if (complaints.includes(method)) keep(`${text}\n`);
      take(text);
    };
  }
  stderr.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const text = typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString();
    keep(text);
    take(text);
    const written = rest.find((one) => typeof one === 'function') as (() => void) | undefined;
    if (written) queueMicrotask(written);
    return true;
  };
  return {
    restore() {
      isOver = true;
      for (const [method, original] of originals) console[method] = original;
      stderr.write = write;
      if (onStderr !== '') write(onStderr);
    },
  };
}

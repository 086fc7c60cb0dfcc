import { readFileSync } from 'node:fs';

/** The text of an output log without the time of each line. Throws if a line has none. */
export function logWithoutTimes(path: string): string {
  return readFileSync(path, 'utf8').replace(/.*\n/g, (line) => {
    if (!/^\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d /.test(line)) throw new Error(`a line without a time: ${line}`);
    return line.slice('2024/10/17 11:10:31 '.length);
  });
}

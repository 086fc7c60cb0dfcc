// What a long run takes: figures as JSON lines on stdout, and the judgement that memory does not grow.
import { readdirSync, statSync } from 'node:fs';

const mebibytes = (bytes) => Math.round(bytes / 2 ** 20);

/** Prints one line. `live`: the heap after a full collection, so that what is needed is told from what is garbage. */
export function tell(what, figures = {}) {
  const rss = process.memoryUsage.rss();
  globalThis.gc();
  const { heapUsed, external } = process.memoryUsage();
  const live = mebibytes(10 * (heapUsed + external)) / 10;
  const seconds = Math.round(performance.now()) / 1000;
  const { user, system } = process.cpuUsage();
  const cpuSeconds = Math.round((user + system) / 1e4) / 100;
  console.log(JSON.stringify({ what, ...figures, seconds, cpuSeconds, liveMiB: live, rssMiB: mebibytes(rss) }));
  return live;
}

export function storeMiB(directory, suffix = '') {
  const files = readdirSync(directory).filter((file) => file.endsWith(suffix));
  return mebibytes(files.reduce((sum, file) => sum + sizeOf(`${directory}/${file}`), 0));
}

/** LevelDB removes files at any time. */
function sizeOf(file) {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0;
}

/**
 * Throws if memory grows from the second quarter of the samples to the last; the first is for warming up. The peaks
 * depend on when checkpoints run, so they may differ widely. A leak also raises the lows, which may grow by `slackMiB`.
 */
export function mustBeFlat(what, live, slackMiB = Infinity) {
  const quarter = (n) => live.slice(Math.floor((n * live.length) / 4), Math.ceil(((n + 1) * live.length) / 4));
  const check = (pick, limit) => {
    const [before, after] = [pick(...quarter(1)), pick(...quarter(3))];
    if (after > limit(before)) throw new Error(`${what}: memory grows from ${before} to ${after} MiB`);
  };
  check(Math.min, (low) => low + slackMiB);
  check(Math.max, (peak) => peak * 1.2 + 16);
}

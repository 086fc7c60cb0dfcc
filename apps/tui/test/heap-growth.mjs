// Draws thousands of distinct lines, and prints by how many bytes per line the heap has grown. Needs --expose-gc.
import { Writable } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { drawApp } from '../dist/draw-app.js';
import { rowsOf } from '../dist/layout/region.js';

const size = { columns: 80, rows: 23 };
const stdout = Object.assign(new Writable({ write: (_data, _encoding, done) => done() }), { columns: 80, rows: 24 });
let frame = 0;
let notify = () => {};
const display = {
  subscribe(listener) {
    notify = listener;
    return () => {};
  },
  shown: () => frame,
  layout() {
    const lines = Array.from({ length: size.rows }, (_, row) => [{ text: `${frame} ${row}`.padEnd(80, '·') }]);
    return { size, view: rowsOf(lines, size.columns) };
  },
};

async function heapAfter(frames) {
  for (let i = 0; i < frames; i++) {
    frame++;
    notify();
    await turn();
  }
  globalThis.gc();
  return process.memoryUsage().heapUsed;
}

const frames = 1_500;
const app = drawApp(display, { stdout, env: {}, onError: console.error });
const before = await heapAfter(300);
const after = await heapAfter(frames);
app.unmount();
console.log(Math.round((after - before) / (frames * size.rows)));

// Runs on Windows, and starts programs there for the tests. Under Wine, Node cannot use standard streams that come from
// Linux, so this process gives each program pipes, and talks to the tests over the port that is its argument.
import { spawn } from 'node:child_process';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';

/**
 * @typedef {{ type: 'start', id: number, args: string[], folder: string }
 *   | { type: 'end-input' | 'kill', id: number }} Request
 * @typedef {{ type: 'stdout' | 'stderr', id: number, text: string }
 *   | { type: 'exit', id: number, code: number | null }} Report
 */

const tests = connect(Number(process.argv[2]), '127.0.0.1');
/** @type {Map<number, import('node:child_process').ChildProcessWithoutNullStreams>} */
const programs = new Map();

/** @param {Report} message */
function report(message) {
  tests.write(`${JSON.stringify(message)}\n`);
}

/** @param {Request & { type: 'start' }} request */
function start({ id, args, folder }) {
  const program = spawn(process.execPath, args, { cwd: folder });
  programs.set(id, program);
  program.stdin.on('error', () => {}); // the program may have exited
  program.stdout.setEncoding('utf8').on('data', (text) => report({ type: 'stdout', id, text }));
  program.stderr.setEncoding('utf8').on('data', (text) => report({ type: 'stderr', id, text }));
  program.on('error', ({ message }) => report({ type: 'stderr', id, text: message }));
  program.on('close', (code) => report({ type: 'exit', id, code }));
}

createInterface({ input: tests }).on('line', (line) => {
  /** @type {Request} */
  const request = JSON.parse(line);
  if (request.type === 'start') start(request);
  else if (request.type === 'kill') programs.get(request.id)?.kill();
  else programs.get(request.id)?.stdin.end();
});
tests.on('close', () => process.exit());

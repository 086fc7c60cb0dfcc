import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import type { Pty } from '@synod/pty';
import { Workbench } from '../test/workbench.js';

const small = { columns: 80, rows: 24 };
const columnsNote =
  'file.csv: line 1: unknown column names, read by position: set, sender, receiver, amount, live servers';
const schemeNote = 'tokens.yaml: ignored, because the servers derive it: state';

let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
  await bench.write('file.csv', 'Phase,One,Two,Total,Up\n1,S1,S2,45,"[S1, S2]"\n');
});
afterEach(() => bench.close());

/** The screen as one line, so that a wrapped note can be found. */
function textOn(pty: Pty): string {
  return pty.screen.join(' ').replace(/\s+/g, ' ');
}

test('the notes on its files are on the screen of synod up, and on that of synod tui, before any key', async () => {
  const [port] = await freePorts(1);
  const node = `127.0.0.1:${port}`;
  await bench.write('tokens.yaml', `token: 1\nwriter: ${node}\nreaders: ${node}\nstate: none\n`);
  const owner = bench.openOn(small, 'up', '--servers', '2', '--registers', 'tokens.yaml', '--data', 'data', 'file.csv');
  await owner.shows('bank ● 2 of 2 up   tokens ● 1 of 1 up');
  expect(textOn(owner)).toContain(columnsNote);
  expect(textOn(owner)).toContain(schemeNote);

  const ofLedger = bench.openOn(small, 'tui', '--config', 'data/cluster.yaml', 'file.csv');
  await ofLedger.shows('plays set 1');
  expect(textOn(ofLedger)).toContain(columnsNote);

  const ofTokens = bench.openOn(small, 'tui', '--config', 'tokens.yaml');
  await ofTokens.shows('1 of 1 up');
  expect(textOn(ofTokens)).toContain(schemeNote);
});

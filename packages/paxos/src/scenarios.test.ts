import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { LogPlayer } from '../test/log-player.js';
import { MultiPlayer } from '../test/multi/player.js';
import { playScenario } from '../test/scenario.js';

// SYNOD_REWRITE=1 writes down what happens now; the difference is to be read and judged.
const folder = new URL('../scenarios/', import.meta.url);
const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.txt'));

test.each(names)('scenario %s', (name) => {
  const file = new URL(name, folder);
  const expected = readFileSync(file, 'utf8');
  const played = playScenario(expected, name.startsWith('multi') ? new MultiPlayer() : new LogPlayer());
  if (process.env['SYNOD_REWRITE']) writeFileSync(file, played);
  else expect(played).toBe(expected);
});

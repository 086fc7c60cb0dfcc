import { expect, test } from '@jest/globals';
import { Configuration } from './configuration.js';

const layout = (...fingerprints: string[]) => ({ nodes: [], registers: [], tokens: [], fingerprints });

test('a disk may gain its cluster id with a later layout, and stops before it loses it', () => {
  const configuration = new Configuration();
  configuration.setLayout(layout('a', 'b'), false);
  configuration.setLayout(layout('a', 'b', 'c'), true);
  expect(() => configuration.setLayout(layout('a', 'b', 'c', 'd'), false)).toThrow('a disk never loses its cluster id');
  expect(configuration.isInHistory).toBe(true);
});

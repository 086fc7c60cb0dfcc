import { expect, test } from '@jest/globals';
import { explainAbsence } from './absence.js';

test.each([
  ['refused', 'connection refused', 'start it'],
  ['refused', undefined, 'still reached by S1'],
  ['silent', 'it is not ready', 'still reached by S1'],
  ['refused', 'connection refused, although it has connected to this server', 'the address on which it listens'],
  ['refused', 'it is connected, but silent', 'frozen'],
  ['open', 'timed out, although it has connected to this server', 'the process is frozen'],
  ['open', 'connecting', 'frozen'],
  ['silent', 'connecting', 'firewall'],
  ['unknown name', 'the name does not resolve', 'check the address'],
] as const)(
  'a port that is %s, with a peer that reports "%s", gives "%s" and no other advice to start',
  (port, problem, expected) => {
    const peers = [{ peer: 'S3', version: undefined, problem }];
    const text = explainAbsence('S3', port, [{ id: 'S1', address: 'a:1', state: 'ready', peers }]);
    expect(text).toContain(expected);
    expect(text.includes('start')).toBe(expected === 'start it');
  },
);

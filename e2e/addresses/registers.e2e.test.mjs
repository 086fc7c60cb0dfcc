// Real register servers are replaced and moved by the manual's runbooks. After each step, all must serve every write.
import { jest, test } from '@jest/globals';
import { replay } from '../releases/aging/aging.mjs';

jest.setTimeout(300_000);

const startWith = (size) => ({ system: 'registers', size, usesTls: false, beginsOnRelease: false });
const atAddressOf = (formerOwner) => ({ reusesAddress: true, formerOwner });

test('a server is replaced on a spare machine that another replaced server has left', () =>
  replay({
    title: 'a spare machine is used again',
    start: startWith(3),
    steps: [
      { name: 'replaceElsewhere', id: 'S3', choices: { through: 'S1' } },
      { name: 'moveRegisterServer', id: 'S3', choices: { through: 'S1', ...atAddressOf('S3') } },
      { name: 'replaceElsewhere', id: 'S2', choices: { through: 'S1', ...atAddressOf('S3') } },
    ],
  }));

// The restart makes the peers of S5 guess that its replacement's address is the later one, which the move then belies.
test('a new disk finds a peer that was replaced twice and moved, and was down when the disk came', () =>
  replay({
    title: 'a moved peer is down during a replacement',
    start: startWith(5),
    steps: [
      { name: 'replace', id: 'S5', choices: { through: 'S1' } },
      { name: 'replaceElsewhere', id: 'S5', choices: { through: 'S1' } },
      { name: 'restartAll', id: 'S1', choices: {} },
      { name: 'moveRegisterServer', id: 'S5', choices: { through: 'S1' } },
      { name: 'sleep', id: 'S5', choices: {} },
      { name: 'replace', id: 'S1', choices: { through: 'S2' } },
      { name: 'wake', id: 'S5', choices: {} },
    ],
  }));

import { expect, test } from '@jest/globals';
import { Command } from 'commander';
import { addToken } from './registers/token.js';
import { usualArguments } from './one-dash.js';

const program = new Command('synod');
addToken(program, () => {});
const usual = (line: string) => usualArguments(program, line.split(' ')).join(' ');

test.each([
  ['token -write -id 1 -name abc -low 0 -mid 1 -high 2', 'token write --id 1 --name abc --low 0 --mid 1 --high 2'],
  ['token -id=1 -host h -port 8000 -read', 'token read --id=1 --host h --port 8000'],
  ['token -create -id 1', 'token create --id 1'],
  ['token -create -id 101', 'token create --id 101'],
  ['token -drop -id -read', 'token drop --id -read'],
  ['token write --name -port -h', 'token write --name -port -h'],
  ['token read -- -id', 'token read -- -id'],
])('%s means %s', (typed, meant) => {
  expect(usual(typed)).toBe(meant);
});

test('two operations are refused', () => {
  expect(() => usual('token -read -drop -id 1')).toThrow('-read and -drop: give one operation at a time');
});

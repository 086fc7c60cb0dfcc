import { jest } from '@jest/globals';
import type { FullPosition } from '@synod/replica';
import type { KvNode } from '../src/node/kv-node.js';

/** The types of the commands that a server applies from now on for its clients, block by block. */
export function blocksOf({ machine }: KvNode): string[][] {
  const blocks: string[][] = [];
  const open: string[] = [];
  const apply = machine.apply.bind(machine);
  jest.spyOn(machine, 'apply').mockImplementation((command, position) => {
    if (command.type !== 'age') open.push(command.type);
    if ((position as FullPosition).last && open.length > 0) blocks.push(open.splice(0).sort());
    return apply(command, position);
  });
  return blocks;
}

import { expect, test } from '@jest/globals';
import { encoded } from '@synod/kernel/testing';
import { registerKeys, registerRecordCodec, type MemberState } from '@synod/register';
import { registers } from './backup.js';

async function omissionsOf(standing: MemberState) {
  const bytes = encoded(registerRecordCodec, { kind: 'node', identity: '1', incarnation: '2', standing });
  async function* scan() {
    yield [registerKeys.node, bytes] as [string, Uint8Array];
  }
  const { omissions } = await registers.check([{ cluster: 'c', server: 'S2', format: registers.format, scan }], true);
  return omissions;
}

test('the check of a disk says if it has not finished copying', async () => {
  expect(await omissionsOf('member')).toEqual([]);
  for (const standing of ['lost', 'waiting', 'copying'] as const)
    expect(await omissionsOf(standing)).toEqual([expect.stringContaining('S2 had yet to copy')]);
});

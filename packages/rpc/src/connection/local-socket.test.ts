import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { basename, join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { ClusterService } from '../etcd.js';
import { Connection } from './connection.js';

test('gRPC sends nothing on a connection to a path that its server has left meanwhile', async () => {
  const folder = temporaryDirectory();
  const path = process.platform === 'win32' ? `//./pipe/${basename(folder)}` : join(folder, 'old');
  const stranger = createServer().listen(path);
  await once(stranger, 'listening');
  const locate = jest.fn<() => string | undefined>().mockReturnValueOnce(path);
  const connection = new Connection('unix:store', { localSocket: { address: 'unix:store', locate } });
  try {
    const call = connection.unary(ClusterService.memberList, { linearizable: false }, { readOnly: false });
    const refusal = expect(call).rejects.toMatchObject({ message: 'unix:store cannot be reached', definite: true });
    const [accepted] = (await once(stranger, 'connection')) as [Socket];
    const first = await Promise.race([once(accepted, 'data'), once(accepted, 'end')]);
    expect(first).toEqual([]);
    await refusal;
  } finally {
    connection.close();
    stranger.close();
  }
});

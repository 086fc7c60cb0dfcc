// etcd's own acceptance test. It has time limits, so it needs a machine that does nothing else.
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { afterEach, expect, test } from '@jest/globals';
import { hasEtcd, Servers, spawnEtcd } from '../test/servers.js';

let servers: Servers | undefined;
afterEach(() => servers?.close());

(hasEtcd ? test : test.skip).each([1, 2, 3])(
  'three servers pass `etcdctl check perf --load s`, while each takes a snapshot (run %i)',
  async () => {
    servers = await Servers.make(3);
    const processes = await Promise.all(servers.ids.map((id) => servers!.start(id)));
    await servers.leader();
    const etcdctl = spawnEtcd('etcdctl', [`--endpoints=${servers.endpoints.join()}`, 'check', 'perf', '--load', 's']);
    const [output, errors] = await Promise.all([text(etcdctl.stdout), text(etcdctl.stderr), once(etcdctl, 'close')]);
    const verdicts = output.match(/(PASS|FAIL).*/g) ?? [errors];
    process.stderr.write(`${verdicts.join('; ')}\n`);
    expect([etcdctl.exitCode, verdicts.at(-1)]).toEqual([0, 'PASS']);
    await Promise.all(processes.map((server) => server.logged('snapshot-stored')));
  },
  180_000,
);

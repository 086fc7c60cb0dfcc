import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { ServerEvent } from '@synod/kernel';
import type { Counter } from './testing/counter.js';
import { Counters } from './testing/counters.js';

let counters: Counters;
beforeEach(async () => void (counters = await Counters.make(4)));
afterEach(() => counters.close());

const servers = (...ids: string[]) => ids.map((id) => ({ id, address: counters.addressOf(id), admin: undefined }));

function found(id: string, founders: string[], cluster = 'test') {
  return counters.start(id, { cluster: { id: cluster, servers: servers(...founders) } }, (counter) => {
    counter.dynamic = { join: [] };
    counter.instruments.members.setPeers(servers(...founders));
  });
}

function join(id: string, through: string[], prepare: (counter: Counter) => void = () => {}) {
  return counters.start(id, { cluster: { id: 'test', servers: servers(id) } }, (counter) => {
    counter.dynamic = { join: through };
    prepare(counter);
  });
}

function event({ instruments: { events } }: Counter, kind: string, peer: string): Promise<ServerEvent> {
  return new Promise((resolve) => {
    const look = (one: ServerEvent): void => {
      if (one.kind === kind && one.fields['peer'] === peer) resolve(one);
    };
    events.onEvent(look);
    events.last(100).forEach(look);
  });
}

test('a joiner waits for its join address, warns once, and links to all members', async () => {
  const [S1, S3] = [counters.addressOf('S1'), counters.addressOf('S3')];
  const { counter } = await join('S3', [S1, S3]);
  const { level, message } = await event(counter, 'link-refused', S1);
  expect([level, message]).toEqual(['warn', `cannot join through ${S1}: no Synod server answers there; still trying`]);
  await found('S2', ['S1', 'S2']);
  await found('S1', ['S1', 'S2']);
  await Promise.all([event(counter, 'link-up', 'S1'), event(counter, 'link-up', 'S2')]);
  expect(counter.instruments.events.last(100).filter(({ kind }) => kind === 'link-refused')).toHaveLength(1);
});

test('a join address of another cluster, or of a server with the same name, is reported', async () => {
  await found('S1', ['S1'], 'other');
  const cluster = { id: 'test', servers: [{ ...servers('S2')[0]!, id: 'S3' }] };
  await counters.start('S3', { cluster, dataDirectory: counters.dataOf('S2') });
  const [S1, S2] = [counters.addressOf('S1'), counters.addressOf('S2')];
  const { counter } = await join('S3', [S1, S2], ({ instruments }) =>
    instruments.members.setDisk({ identity: 'a', since: 0, waits: false }),
  );
  expect((await event(counter, 'link-refused', S1)).message).toContain("belongs to cluster 'other', not to 'test'");
  expect((await event(counter, 'link-refused', S2)).message).toContain('also named S3');
});

test('a member whose known peers are all gone asks its join address again', async () => {
  await found('S1', ['S1']);
  const { counter } = await join('S3', [counters.addressOf('S1')], ({ instruments: { members } }) => {
    members.setPeers(servers('S3', 'S4'));
    members.setDisk({ identity: 'a', since: 7, waits: false });
  });
  await event(counter, 'link-up', 'S1');
});

test('two servers that have both moved find each other through a third', async () => {
  const stale = servers('S1', 'S2', 'S3').map((server) =>
    server.id === 'S1' ? server : { ...server, address: counters.addressOf('S4') },
  );
  const [, S2] = await Promise.all(
    stale.map(({ id }) => {
      const own = stale.map((server) => (server.id === id ? servers(id)[0]! : server));
      return counters.start(id, { cluster: { id: 'test', servers: own } }, (counter) => {
        counter.dynamic = { join: [] };
        counter.instruments.members.setPeers(stale);
      });
    }),
  );
  await event(S2!.counter, 'link-up', 'S3');
});

test('a join address that is not host:port is a configuration error', async () => {
  await expect(join('S3', ['S1'])).rejects.toMatchObject({
    code: 'config',
    message: expect.stringContaining(`join: "S1" is not host:port`),
  });
});

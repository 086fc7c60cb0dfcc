// What a client sends again when a server fails, and what it then returns to its caller.
import { Server, ServerCredentials, status, type sendUnaryData, type ServerDuplexStream } from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { statusOf } from '../../protocol/errors.js';
import { pb } from '../../protocol/protocol.js';
import { PortBackend } from './port-backend.js';
import { keysOf, putOf } from '../../protocol/requests.js';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** A client with two endpoints, which both lead to this service. */
async function clientOf(...service: Parameters<Server['addService']>) {
  const server = new Server();
  server.addService(...service);
  const port = await new Promise<number>((resolve) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, bound) => resolve(bound)),
  );
  const backend = new PortBackend({ endpoints: Array<string>(2).fill(`127.0.0.1:${port}`) });
  cleanups.push(
    () => server.forceShutdown(),
    () => backend.close(),
  );
  return backend;
}

test.each([
  ['had no effect is sent again', true, 2, 'done'],
  ['has an unknown outcome is not sent again, and its error says so', false, 1, { definite: false }],
])('a write that %s', async (_, definite, attempts, outcome) => {
  let arrived = 0;
  const failure = statusOf(new SynodError('no_quorum', 'no majority', { definite }));
  const backend = await clientOf(pb.KVService, {
    put: (_: unknown, respond: sendUnaryData<pb.PutResponse>) =>
      ++arrived === 1 ? respond(failure) : respond(null, pb.PutResponse.create()),
  });
  const ended = await backend.call('put', putOf('k', '', undefined), { timeoutMs: Infinity }).then(
    () => 'done',
    ({ definite }: SynodError) => ({ definite }),
  );
  expect([arrived, ended]).toEqual([attempts, outcome]);
});

test('an error names what a server has answered, although the last attempt has lost its connection', async () => {
  const noMajority = statusOf(new SynodError('no_quorum', 'no majority', { definite: true }));
  const failures = [noMajority, { code: status.CANCELLED, details: 'reset' }];
  const backend = await clientOf(pb.KVService, {
    put: (_: unknown, respond: sendUnaryData<pb.PutResponse>) => respond(failures.shift()!),
  });
  await expect(backend.call('put', putOf('k', '', undefined), { timeoutMs: Infinity })).rejects.toMatchObject({
    message: expect.stringMatching(/^put failed: .*no (leader|majority).*last attempt: .*reset/),
    definite: false,
  });
});

test.each([true, false])(
  'a repeat that reaches the wrong kind of server is only as definite as the first attempt, here %s',
  async (definite) => {
    const failures = [statusOf(new SynodError('no_quorum', 'no majority', { definite }))];
    const backend = await clientOf(pb.KVService, {
      put: (_: unknown, respond: sendUnaryData<pb.PutResponse>) =>
        respond(failures.shift() ?? { code: status.UNIMPLEMENTED }),
    });
    const put = backend.call('put', putOf('k', '', undefined), { timeoutMs: Infinity, isIdempotent: true });
    await expect(put).rejects.toMatchObject({ code: 'refused', definite });
  },
);

/** Watches from revision 2. Each stream gets its list of responses, and then fails. The watch ends with the last list. */
async function watchOver(...streams: object[][]) {
  const [starts, batches] = [[] as bigint[], [] as bigint[][]];
  const backend = await clientOf(pb.WatchService, {
    watch: (call: ServerDuplexStream<pb.WatchRequest, pb.WatchResponse>) =>
      call.once('data', ({ requestUnion }: pb.WatchRequest) => {
        starts.push((requestUnion!.value as pb.WatchCreateRequest).startRevision);
        const responses = streams.shift();
        for (const response of responses ? [{ header, created: true }, ...responses] : [])
          call.write(pb.WatchResponse.create(response));
        call.emit('error', { code: responses ? status.UNAVAILABLE : status.INVALID_ARGUMENT, details: 'failed' });
      }),
  });
  const request = pb.WatchCreateRequest.create({ ...keysOf('k'), startRevision: 2n });
  try {
    for await (const events of backend.watch(request, new AbortController().signal))
      batches.push(events.map(({ kv }) => kv!.modRevision));
  } catch (error) {
    return { starts, batches, error };
  }
}

const header = { revision: 9n };
const eventsAt = (...revisions: bigint[]) => ({ header, events: revisions.map((at) => ({ kv: { modRevision: at } })) });

test('a watch resumes after the last whole revision that it has yielded', async () => {
  const seen = await watchOver(
    [eventsAt(2n), { ...eventsAt(3n), fragment: true }],
    [{ ...eventsAt(3n), fragment: true }, eventsAt(3n)],
  );
  expect(seen).toMatchObject({ starts: [2n, 3n, 4n], batches: [[2n], [3n, 3n]] });
});

test('a watch whose revision is compacted fails, and says so', async () => {
  const seen = await watchOver([{ header, canceled: true, compactRevision: 5n }]);
  expect(seen).toMatchObject({ starts: [2n], error: { code: 'compacted' } });
});

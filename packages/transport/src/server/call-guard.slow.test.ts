import { constants } from 'node:http2';
import { afterEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { LedgerServiceService as ledger } from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import { cleanup } from '@synod/rpc/internal/testing/cleanup';
import { codeAtEnd, grpcMessage, RawStreams, statusOf } from '@synod/rpc/internal/testing/raw-streams';
import type { GrpcHost } from '@synod/rpc/internal/host/grpc-host';
import type { GrpcLimits } from '@synod/rpc/internal/host/limits';
import { LedgerConnection } from '../ledger/ledger-connection.js';
import { Bank, serveBank } from '../testing/index.js';

const opened = cleanup(afterEach);
const calm = constants.NGHTTP2_ENHANCE_YOUR_CALM;
const KiB = 1024;

async function serve(limits: Partial<GrpcLimits>): Promise<{ host: GrpcHost; bank: Bank; good: LedgerConnection }> {
  const bank = new Bank();
  const host = opened(await serveBank(bank, { limits }));
  return { host, bank, good: opened(new LedgerConnection(host.address)) };
}

const halfOf = (bytes: number): Buffer => grpcMessage(Buffer.alloc(bytes), 2 * bytes);

test('of messages that never become complete the oldest are cut once they are too many bytes; others are served', async () => {
  const { host, good } = await serve({ maxUnfinishedBytes: 100 * KiB });
  const raw = opened(new RawStreams(host.address));
  const streams = Array.from({ length: 5 }, () => raw.open(ledger.session.path));
  for (const stream of streams.slice(0, 4)) stream.write(halfOf(40 * KiB));
  expect(await Promise.all(streams.slice(0, 2).map(codeAtEnd))).toEqual([calm, calm]);
  expect(await good.balance('S1')).toMatchObject({ spendable: 100n });
  streams[4]!.write(halfOf(70 * KiB));
  expect(await codeAtEnd(streams[2]!)).toBe(calm);
  raw.close();
  expect(await good.balance('S1')).toMatchObject({ spendable: 100n });
});

test('a message that comes too slowly is cut; a stream on which nothing has begun is not', async () => {
  const { host, good } = await serve({ messageMs: 500 });
  const raw = opened(new RawStreams(host.address));
  const quiet = raw.open(ledger.session.path);
  const slow = raw.open(ledger.session.path);
  slow.write(halfOf(10));
  expect(await codeAtEnd(slow)).toBe(calm);
  expect(quiet.closed).toBe(false);
  expect(await good.balance('S1')).toMatchObject({ spendable: 100n });
});

test('a call whose answer nobody takes is cut', async () => {
  const { host, good, bank } = await serve({ messageMs: 500 });
  const raw = opened(new RawStreams(host.address, { takes: 0 }));
  const unread = raw.open(ledger.balanceMap.path);
  unread.end(grpcMessage(Buffer.alloc(0)));
  await until(() => bank.commands.length === 1);
  expect(await codeAtEnd(unread)).toBe(calm);
  expect(await good.balance('S1')).toMatchObject({ spendable: 100n });
});

test('calls beyond a number are refused, and served again when others have ended', async () => {
  const { host, good } = await serve({ maxCalls: 3 });
  const raw = opened(new RawStreams(host.address));
  const first = [1, 2, 3].map(() => raw.open(ledger.session.path));
  await Promise.all(first.map((stream) => new Promise((resolve) => stream.once('response', resolve))));
  expect(await statusOf(raw.open(ledger.session.path))).toBe('8');
  await expect(good.balance('S1')).rejects.toMatchObject({
    code: 'resource_exhausted',
    definite: true,
    message: 'too many open calls (limit 3); nothing was done',
  });
  first[0]!.close();
  await codeAtEnd(first[0]!);
  // The server hears of that end when it reads the reset, which comes before any later call.
  expect(await good.balance('S1')).toMatchObject({ spendable: 100n });
});

test('refused calls are logged as one overload', async () => {
  const lines: string[] = [];
  const report = (_level: string, kind: string, message: string): void => void lines.push(`${kind}: ${message}`);
  const host = opened(await serveBank(new Bank(), { limits: { maxCalls: 1 }, report }));
  const raw = opened(new RawStreams(host.address));
  const first = raw.open(ledger.session.path);
  await new Promise((resolve) => first.once('response', resolve));
  for (let i = 0; i < 3; i++) expect(await statusOf(raw.open(ledger.session.path))).toBe('8');
  expect(lines).toEqual([expect.stringMatching(/^overloaded: .* 1 calls are open/)]);
});

test('whole requests whose streams are never ended count as unfinished, and the oldest are cut', async () => {
  const { host, good } = await serve({ maxUnfinishedBytes: 100 * KiB });
  const raw = opened(new RawStreams(host.address));
  const unknownField = Buffer.concat([Buffer.of(0x7a, 0x80, 0xc0, 0x02), Buffer.alloc(40 * KiB)]);
  const streams = Array.from({ length: 3 }, () => raw.open(ledger.balanceMap.path));
  for (const stream of streams) await new Promise((resolve) => stream.write(grpcMessage(unknownField), resolve));
  expect(await codeAtEnd(streams[0]!)).toBe(calm);
  expect(await good.balance('S1')).toMatchObject({ spendable: 100n });
});

import type { CallTable, TriedClient } from '@synod/kernel/testing';
import type { SynodClient } from '@synod/client';

const server = 'S1';

/** Every call of a bank's client, with valid arguments. The account `ann` has made the transfer `paid` to `ben`. */
export function triedBank(client: SynodClient, unique: string): TriedClient {
  const { ledger } = client;
  const { signal } = new AbortController();
  const options = { signal, timeoutMs: 5_000 };
  const account = 'ann';
  const payment = { from: account, to: 'ben', amount: 1n };
  const transfer = { ...payment, id: unique };
  const group = [
    { ...payment, id: `${unique}/payment` },
    { ...payment, id: `${unique}/fee`, memo: 'fee' },
  ];
  const paying = { ...options, short: 'reject', durability: 'local', gather: [server] };
  const reading = { ...options, requireMajority: true };
  const opened = { id: unique, home: server };
  const period = { since: 0, until: 4e12, after: 0, last: 1, limit: 1 };
  const listeners = { onWarning(): void {}, onOpeningBalance(): void {}, onSummary(): void {} };
  const selection = { accounts: [account], after: 0, limit: 1, catchUp: false };
  const neighbours = (): Promise<unknown> => Promise.all([ledger.transfer(payment), ledger.balance(account)]);
  /** A watch may rightly stay quiet, so it is left after two round trips. */
  const watchBriefly = (watch: AsyncGenerator): Promise<unknown> =>
    Promise.all([
      watch.next(),
      neighbours()
        .then(neighbours)
        .then(() => watch.return(undefined)),
    ]);
  const calls: CallTable = {
    transfer: [ledger.transfer.bind(ledger), { transfer, options: paying }],
    'transfer with a memo': [ledger.transfer.bind(ledger), { transfer: { ...transfer, memo: 'rent' } }],
    transferBatch: [ledger.transferBatch.bind(ledger), { transfers: [transfer], options }],
    transferGroup: [
      ledger.transferGroup.bind(ledger),
      { transfers: group, options: { ...options, durability: 'local', gather: [server] } },
    ],
    openAccount: [ledger.openAccount.bind(ledger), { account: opened, options: { ...options, server } }],
    openAccounts: [ledger.openAccounts.bind(ledger), { accounts: [opened], options }],
    accounts: [ledger.accounts.bind(ledger), { options }],
    lookup: [ledger.lookup.bind(ledger), { account, id: 'paid', options: reading }],
    statement: [
      (account, options) => drain(ledger.statement(account, options)),
      { account, options: { ...reading, ...period, ...listeners } },
    ],
    'followed statement': [
      (account, options) => watchBriefly(ledger.statement(account, options)),
      { account, options: { signal, follow: true, since: 0, after: 0, limit: 1, ...listeners, onSummary: undefined } },
    ],
    committedBalance: [ledger.committedBalance.bind(ledger), { account, options: reading }],
    balance: [ledger.balance.bind(ledger), { account, options: reading }],
    balanceMap: [ledger.balanceMap.bind(ledger), { server, options, selection }],
    log: [ledger.log.bind(ledger), { server, options: { ...options, after: 0 } }],
    blocks: [ledger.blocks.bind(ledger), { server, range: { from: 1, limit: 1 }, options }],
    attemptQueue: [ledger.attemptQueue.bind(ledger), { account, gather: [server], options }],
    pending: [ledger.pending.bind(ledger), { account, options }],
    withdraw: [ledger.withdraw.bind(ledger), { account, id: 'paid', options }],
    status: [ledger.status.bind(ledger), { server, options }],
    watchStatus: [ledger.watchStatus.bind(ledger), { server, signal }],
    describe: [client.describe.bind(client), { server, options }],
    performance: [client.performance.bind(client), { server, options: { ...options, recent: 1 } }],
    watchEvents: [
      (server, signal, last) => watchBriefly(client.watchEvents(server, signal, last)),
      { server, signal, last: 1 },
    ],
    watchMessages: [(server, signal) => watchBriefly(client.watchMessages(server, signal)), { server, signal }],
  };
  return { calls, neighbours };
}

/** The same for the registers `any/*`, the token `written`, and the token `spare`, which may or may not exist. */
export function triedRegisters(client: SynodClient): TriedClient {
  const { registers, tokens } = client;
  const { signal } = new AbortController();
  const options = { signal, timeoutMs: 5_000 };
  const changing = { ...options, retryIndefinite: false };
  const key = 'any/key';
  const value = 'v';
  const id = 'written';
  const token = { name: 'n', domain: { low: 1n, mid: 2n, high: 3n } };
  const calls: CallTable = {
    read: [(key, options) => client.register(key).read(options), { key, options }],
    write: [(key, value, options) => client.register(key).write(value, options), { key, value, options: changing }],
    delete: [(key, options) => client.register(key).delete(options), { key, options: changing }],
    watch: [(key, options) => client.register(key).watch(options), { key, options: { signal } }],
    readMany: [registers.readMany.bind(registers), { keys: [key], options }],
    writeMany: [registers.writeMany.bind(registers), { writes: [{ key, value }], options: changing }],
    layout: [registers.layout.bind(registers), { server, options }],
    inspect: [registers.inspect.bind(registers), { server, key, options }],
    cells: [registers.cells.bind(registers), { server, options }],
    status: [registers.status.bind(registers), { server, options }],
    watchStatus: [registers.watchStatus.bind(registers), { server, signal }],
    list: [tokens.list.bind(tokens), { options }],
    create: [(id, options) => client.token(id).create(options).catch(unlessRepeated), { id: 'spare', options }],
    drop: [(id, options) => client.token(id).drop(options).catch(unlessRepeated), { id: 'spare', options }],
    'write of a token': [(id, token, options) => client.token(id).write(token, options), { id, token, options }],
    'read of a token': [(id, options) => client.token(id).read(options), { id, options }],
  };
  const other = client.register('any/other');
  return { calls, neighbours: () => Promise.all([other.write(value), other.read(), client.token(id).read()]) };
}

async function drain(stream: AsyncGenerator): Promise<void> {
  let step = await stream.next();
  while (!step.done) step = await stream.next();
}

function unlessRepeated(error: Error & { code: string }): void {
  if (error.code !== 'exists' && error.code !== 'dropped') throw error;
}

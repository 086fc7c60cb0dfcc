// A wallet service on the bank: deposits, payments with a fee, holds, and a feed. docs/start/wallet.md explains it.
// Usage: node wallet.mjs [PORT [SERVER,SERVER...]]
//
// It stores nothing itself. Each transfer's id derives from the caller's id, so any request can be repeated after a crash.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, SynodError, toJson } from 'synod/client';

const [port = '7080', servers = '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003'] = process.argv.slice(2);
const { ledger } = connect({ servers: servers.split(',') });

/** Only this service may pay from these accounts. */
const ownAccounts = ['treasury', 'clearing', 'fees', 'escrow'];

/** A request that was not carried out. After the status 503 it may be half done, and the caller must repeat it. */
class Failure extends Error {
  constructor(status, code, message) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

// The recipes

/** Returns only if a block holds the transfer. A lost disk could undo anything less, so no next step may rely on it. */
async function commit({ id, from, to, amount, memo }, short) {
  const outcome = await ledger.transfer({ id, from, to, amount, memo }, { short, durability: 'committed' });
  if (outcome.status === 'rejected') throw new Failure(402, outcome.reasonCode, outcome.reason);
  if (!outcome.committed) throw new Failure(503, outcome.reasonCode, outcome.reason);
}

/** `id` is that of the payment provider, so a webhook that arrives twice pays once. */
async function deposit({ id, to, amount }) {
  await commit({ id, from: 'treasury', to, amount }, 'reject');
  return { status: 'deposited' };
}

/** One transfer takes the amount and the fee, so the payer pays both or neither. Its memo says where they go. */
async function pay({ id, from, to, amount, fee }) {
  await mustExist(to);
  const payment = { id: `pay/${id}`, from, to: 'clearing', amount: amount + fee, memo: `to ${to}, fee ${fee}` };
  await commit(payment, 'reject');
  await forward(payment);
  return { status: 'paid' };
}

/**
 * Splits what has reached the clearing account as its memo says: `to shop, fee 1` or `to shop, rest 20 to ann`.
 * A rejection would use up the id and strand the money, so these transfers queue instead.
 */
async function forward({ id, from, amount, memo = '' }) {
  const order = /^to (?<to>\S+), (?<kind>fee|rest) (?<share>\d+)(?: to (?<shareTo>\S+))?$/.exec(memo)?.groups;
  if (!order) throw new Failure(400, 'invalid_argument', 'its memo names no payee');
  const { to, kind, shareTo = 'fees' } = order;
  const share = BigInt(order.share);
  await commit({ id: `${from}/${id}`, from: 'clearing', to, amount: amount - share }, 'queue');
  if (share > 0n) await commit({ id: `${from}/${id}/${kind}`, from: 'clearing', to: shareTo, amount: share }, 'queue');
}

/** Forwards whatever reaches the clearing account, so that a payment is finished even if its caller never returns. */
async function finishPayments() {
  const open = new Map();
  let after = 0;
  await untilDecided('reading the clearing account', async () => {
    for await (const movement of ledger.statement('clearing', { after, onWarning })) {
      match(movement, open);
      after = movement.number;
    }
  });
  for (const { payment } of open.values()) await finish(payment);
  for await (const movement of ledger.statement('clearing', { after, follow: true, onWarning })) {
    if (movement.amount > 0n) await finish(movement);
  }
}

/** Keeps in `open` the payments into the clearing account that have not left it in full, by the id that `forward` derives. */
function match(movement, open) {
  const { id, other, amount } = movement;
  if (amount > 0n) {
    open.set(`${other}/${id}`, { payment: movement, left: amount });
    return;
  }
  const key = open.has(id) ? id : id.replace(/\/(fee|rest)$/, '');
  const matched = open.get(key);
  if (!matched) return;
  matched.left += amount;
  if (matched.left === 0n) open.delete(key);
}

function finish({ id, other, amount, memo }) {
  return untilDecided(`forwarding ${other}/${id}`, () => forward({ id, from: other, amount, memo }));
}

async function hold({ id, from, to, amount }) {
  await mustExist(to);
  const earlier = await ledger.lookup(from, `hold/${id}`, { requireMajority: true });
  await commit({ id: `hold/${id}`, from, to: 'escrow', amount, memo: to }, 'reject');
  // Only a repeated request can follow a release, so a new hold does not need the home of the escrow account.
  const released = earlier && (await committedRelease({ id, from }));
  if (released) throw alreadyReleased({ id, from }, released);
  return { status: 'held' };
}

/**
 * Ends a hold as `captured` or `voided`. With an `amount`, it captures that much, and returns the rest.
 * Every release is one transfer of the whole hold, under the same id, so the ledger allows only one of them.
 */
async function release({ id, from, amount }, way) {
  const held = await committedHold({ id, from });
  const rest = amount === undefined ? 0n : held.amount - amount;
  if (rest < 0n) throw new Failure(400, 'invalid_argument', `amount must be at most the ${held.amount} that were held`);

  const to = way === 'captured' ? held.memo : from;
  const transfer = { id: `${from}/hold/${id}`, from: 'escrow', to, amount: held.amount, memo: way };
  if (rest > 0n) {
    // There are two receivers, as in a payment with a fee.
    transfer.to = 'clearing';
    transfer.memo = `to ${to}, rest ${rest} to ${from}`;
  }
  try {
    await commit(transfer, 'queue');
  } catch (error) {
    if (error.code !== 'id_conflict') throw error;
    const other = await committedRelease({ id, from });
    if (!other) throw new Failure(503, 'not_ready', `another release of hold ${id} was interrupted`);
    if (other.memo !== transfer.memo) throw alreadyReleased({ id, from }, other);
  }
  if (rest > 0n) await forward(transfer);
  return { status: way };
}

/** Until a hold is in a block, its release would spend the money of other holds. */
async function committedHold({ id, from }) {
  const held = await ledger.lookup(from, `hold/${id}`, { requireMajority: true });
  if (held?.to !== 'escrow' || held.status === 'rejected') {
    throw new Failure(404, 'unknown_hold', `${from} has no hold ${id}`);
  }
  if (!held.committed) await commit(held, 'reject');
  return held;
}

/** The release of a hold, if it has one. That may have taken the id without being paid, so it is finished first. */
async function committedRelease({ id, from }) {
  const released = await ledger.lookup('escrow', `${from}/hold/${id}`, { requireMajority: true });
  if (released && !released.committed) await commit(released, 'queue');
  return released;
}

function alreadyReleased({ id, from }, { to, memo }) {
  if (to !== 'clearing') return new Failure(409, `already_${memo}`, `hold ${id} of ${from} was ${memo}`);
  return new Failure(409, 'already_captured', `hold ${id} of ${from} was captured in part (${memo})`);
}

/** The incoming payments of an account. Its reader saves the last `number`, and resumes with that as `after`. */
async function* feed(account, after, signal) {
  for await (const { number, id, amount } of ledger.statement(account, { after, follow: true, signal, onWarning })) {
    if (amount > 0n) yield { number, id, amount };
  }
}

/** Money for an unknown payee could never leave the clearing account. */
async function mustExist(account) {
  await ledger.committedBalance(account, { requireMajority: false });
}

async function untilDecided(what, step) {
  for (;;) {
    try {
      return await step();
    } catch (error) {
      const mustRepeat = statusOf(error) === 503;
      console.error(`${what} failed${mustRepeat ? ', and will be repeated' : ''}: ${error.message}`);
      if (!mustRepeat) return;
    }
    await sleep(1000);
  }
}

function onWarning({ code, message }) {
  if (code === 'SYNOD_STATEMENT_INCOMPLETE') console.error(message);
}

// The HTTP interface

const routes = {
  'POST /accounts': (input) => ledger.openAccount({ id: customer(input, 'account'), home: word(input, 'home') }),
  'POST /deposit': (input) => deposit({ id: word(input, 'id'), ...payeeAndAmount(input) }),
  'POST /pay': (input) => pay({ ...idAndPayer(input), ...payeeAndAmount(input), fee: whole(input, 'fee', 0n) }),
  'POST /hold': (input) => hold({ ...idAndPayer(input), ...payeeAndAmount(input) }),
  'POST /capture': (input) => release({ ...idAndPayer(input), amount: optionalAmount(input) }, 'captured'),
  'POST /void': (input) => release(idAndPayer(input), 'voided'),
  'GET /balance': async (input) => ({ balance: await ledger.committedBalance(word(input, 'account')) }),
};

/** Any other field is refused. Otherwise a misspelt `amount` would capture the whole hold. */
const fieldsOfRoutes = {
  'POST /accounts': ['account', 'home'],
  'POST /deposit': ['id', 'to', 'amount'],
  'POST /pay': ['id', 'from', 'to', 'amount', 'fee'],
  'POST /hold': ['id', 'from', 'to', 'amount'],
  'POST /capture': ['id', 'from', 'amount'],
  'POST /void': ['id', 'from'],
  'GET /balance': ['account'],
  'GET /feed': ['account', 'after'],
};

async function serve(request, response) {
  try {
    const url = new URL(request.url, 'http://localhost');
    const route = `${request.method} ${url.pathname}`;
    if (!fieldsOfRoutes[route]) throw new Failure(404, 'unknown_route', `there is no route ${route}`);
    const input = await inputOf(request, url, fieldsOfRoutes[route]);
    if (route === 'GET /feed') return await serveFeed({ after: 0, ...input }, response);
    response.end(lineOf(await routes[route](input)));
  } catch (error) {
    if (!response.headersSent) response.statusCode = statusOf(error);
    response.end(lineOf({ error: error.code ?? error.name, message: error.message }));
  }
}

/** A POST has its fields in a JSON body, and a GET in its query. */
async function inputOf(request, { searchParams }, fields) {
  const wrong = (message) => new Failure(400, 'invalid_argument', message);
  const isPost = request.method === 'POST';
  const query = Object.fromEntries(searchParams);
  if (isPost && searchParams.size > 0) throw wrong('a POST takes its fields in the body, and no query');
  if (searchParams.size > Object.keys(query).length) throw wrong('a parameter is given twice');
  const input = isPost ? await json(request) : query;
  const unknown = Object.keys(input ?? {}).find((field) => !fields.includes(field));
  if (unknown !== undefined) throw wrong(`unknown field ${unknown}: this route takes ${fields.join(', ')}`);
  return input;
}

async function serveFeed(input, response) {
  const account = word(input, 'account');
  const after = Number(whole(input, 'after', 0n));
  const readerLeft = new AbortController();
  response.on('close', () => readerLeft.abort());
  // If the home is down, the reader gets an error, and not a feed that looks empty.
  await ledger.balance(account);
  response.flushHeaders();
  async function* lines() {
    for await (const payment of feed(account, after, readerLeft.signal)) yield lineOf(payment);
  }
  await pipeline(lines, response, { end: false, signal: readerLeft.signal });
}

function lineOf(value) {
  return `${toJson(value)}\n`;
}

function statusOf(error) {
  if (error instanceof Failure) return error.status;
  if (error instanceof SyntaxError) return 400;
  if (!(error instanceof SynodError)) return 500;
  const mistakes = { invalid_argument: 400, unknown_server: 400, unknown_account: 404, exists: 409, id_conflict: 409 };
  return error.definite && error.code in mistakes ? mistakes[error.code] : 503;
}

function idAndPayer(input) {
  return { id: word(input, 'id'), from: customer(input, 'from') };
}

function payeeAndAmount(input) {
  return { to: customer(input, 'to'), amount: whole(input, 'amount', 1n) };
}

function optionalAmount(input) {
  return input.amount === undefined ? undefined : whole(input, 'amount', 1n);
}

/** Short and without a slash, so that the derived ids are valid and cannot collide. */
function word(input, field) {
  const value = input?.[field];
  if (typeof value === 'string' && /^[\w-]{1,50}$/.test(value)) return value;
  throw new Failure(400, 'invalid_argument', `${field} must be a string of up to 50 letters, digits, _ or -`);
}

function customer(input, field) {
  const account = word(input, field);
  if (ownAccounts.includes(account)) throw new Failure(400, 'invalid_argument', `${account} belongs to the service`);
  return account;
}

function whole(input, field, least) {
  const value = input?.[field];
  const text = typeof value === 'object' ? '' : String(value);
  if (/^\d{1,15}$/.test(text) && BigInt(text) >= least) return BigInt(text);
  throw new Failure(400, 'invalid_argument', `${field} must be a whole number from ${least}, of up to 15 digits`);
}

createServer((request, response) => void serve(request, response)).listen(Number(port), '127.0.0.1', () => {
  console.log(`the wallet listens on 127.0.0.1:${port}`);
});
await finishPayments();

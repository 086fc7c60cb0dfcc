import { z } from 'zod';
import { addressPattern } from './address.js';
import { quote } from './config-error.js';

/** Balances are unsigned 64-bit numbers. */
export const maxBalance = 2n ** 64n - 1n;

export const maxServers = 99;

// No control, format or surrogate characters, slashes or outer spaces; a letter or digit, so that `..` is no name.
const namePattern = /^(?=.*[\p{L}\p{N}])(?!\s)[^\p{C}\p{Zl}\p{Zp}/\\]{1,64}(?<!\s)$/u;

/** A zero-width non-joiner or joiner after a character outside ASCII. Persian and Indic words are spelled with them. */
const joiner = String.raw`(?<=[^\p{ASCII}\p{C}])\p{Join_Control}`;
const accountPattern = new RegExp(
  String.raw`^(?=.*[\p{L}\p{N}])(?!\s)(?:[^\p{C}\p{Zl}\p{Zp}/\\]|${joiner}){1,64}(?<!\s)$`,
  'u',
);
const rulePattern = new RegExp(String.raw`^(?:[^\p{C}*]|${joiner}){1,512}\*?$|^\*$`, 'u');

/** A name, or what a certificate may have in its place: a DNS name, which can be longer, or a URI. */
const holderPattern = new RegExp(
  `${namePattern.source}|^\\w[\\w.-]{64,252}$|^[A-Za-z][A-Za-z0-9+.-]*:[!-~]{1,2048}$`,
  'u',
);
const publishedHolderPattern = '^([^/\\\\]{1,253}|[A-Za-z][A-Za-z0-9+.-]*:[!-~]+)$';

/** Text that matches a pattern. `what` and `example` end the sentence `"…" is not …, for example …`. */
function text(pattern: RegExp, what: string, example: string) {
  const complaint = ({ input }: { input?: unknown }) =>
    input === undefined
      ? `is missing, for example ${example}`
      : typeof input === 'string'
        ? `${quote(input)} is not ${what}, for example ${example}`
        : `is not ${what}, for example ${example}`;
  return z.string({ error: complaint }).regex(pattern, { error: complaint, abort: true });
}

/**
 * The published schema says a little less than the pattern: YAML readers that guess types see some names as numbers,
 * and few validators know Unicode classes.
 */
function name(example: string, pattern = namePattern) {
  const what = 'a name (1 to 64 characters, at least one letter or digit, no slash, control character or outer space)';
  return text(pattern, what, example).meta({ type: ['string', 'number'], pattern: '^[^/\\\\]{1,64}$' });
}

function address(example: string) {
  return text(addressPattern, 'host:port', example);
}

function balance() {
  const what = `a whole number from 0 to ${maxBalance}`;
  return text(/^(?:0|[1-9]\d{0,19})$/, what, '100')
    .refine((digits) => BigInt(digits) <= maxBalance, { error: ({ input }) => `${quote(input)} is not ${what}` })
    .meta({ type: ['integer', 'string'], minimum: 0 })
    .transform(BigInt);
}

function mapping<S extends z.ZodRawShape>(shape: S) {
  const known = `known keys are ${Object.keys(shape).join(', ')}`;
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `unknown key ${issue.keys.map(quote).join(', ')}: ${known}`
        : `is not a mapping: ${known}`,
  });
}

/** A list with at least one item. */
function list<T extends z.ZodType>(item: T, example: string) {
  return z
    .array(item, {
      error: ({ input }) => `${input === undefined ? 'is missing' : 'is not a list'}, for example ${example}`,
    })
    .min(1, { error: `is empty, for example ${example}` });
}

function path(example: string) {
  return text(/^[^\p{Cc}]+$/u, 'a path', example).meta({ pattern: '.' });
}

const tls = mapping({
  ca: path('certs/ca.pem').describe('The root certificates that servers and clients trust'),
  cert: path('certs/{id}.pem').optional().describe("Each server's certificate; {id} stands for its id"),
  key: path('certs/{id}.key').optional().describe("Each server's private key; {id} stands for its id"),
  clientCertificate: z
    .enum(['required', 'optional'], { error: 'must be required or optional' })
    .optional()
    .describe('Whether clients need a certificate; required by default'),
});

const server = mapping({
  id: name('S1').describe('Unique name of the server'),
  address: address('127.0.0.1:7001').describe('host:port of clients and peers'),
  admin: address('127.0.0.1:8001').optional().describe('host:port of health and metrics'),
  tls: mapping({ cert: path('certs/S1.pem'), key: path('certs/S1.key') })
    .optional()
    .describe('Certificate and key of this server, instead of those in the tls section'),
});

const account = mapping({
  id: name('alice', accountPattern).describe('Unique name of the account'),
  home: name('S1').describe('The server that executes its outgoing transfers'),
  initial: balance().optional().describe('Initial balance; ledger.initial by default'),
});

const ledger = mapping({
  initial: balance().optional().describe('Initial balance of each account; 100 by default'),
  accounts: list(account, '[{id: alice, home: S1}]')
    .optional()
    .describe('By default one account per server, of its name'),
});

const register = mapping({
  key: text(/^[^\p{C}*]{1,255}\*?$|^\*$/u, 'a key, or a key prefix followed by *', 'config/*')
    .meta({ type: ['string', 'number'], pattern: '^[^*]{1,255}\\*?$|^\\*$' })
    .describe('A key, or a prefix followed by *'),
  writer: name('S1').describe('The one server that writes, or any'),
  readers: list(name('S2'), '[S1, S2, S3]').describe('The servers that read'),
});

/** A list of names, or of prefixes followed by `*`. */
function rules(what: string, example: string) {
  const rule = text(rulePattern, `${what}, or a prefix followed by *`, example);
  return list(
    rule.meta({ type: ['string', 'number'], pattern: '^[^*]{1,512}\\*?$|^\\*$' }),
    `["${example}"]`,
  ).optional();
}

const client = mapping({
  debit: rules('an account', 'alice').describe('Accounts that it may transfer from'),
  balance: rules('an account', 'alice').describe('More accounts whose balances it may read'),
  statement: rules('an account', 'alice').describe('More accounts whose statements and balances it may read'),
  open: rules('an account', 'shop-*').describe('Accounts that it may open'),
  read: rules('a key', 'config/*').describe('Keys that it may read'),
  write: rules('a key', 'config/*').describe('Keys that it may write, delete and read'),
  tokens: mapping({
    read: rules('a token id', '1020').describe('Tokens that it may read'),
    write: rules('a token id', '1020').describe('Tokens that it may create, write, drop and read'),
  }).optional(),
});

export const accessSchema = mapping({
  admins: list(
    text(holderPattern, 'a name or a URI', 'ops').meta({ type: ['string', 'number'], pattern: publishedHolderPattern }),
    '[ops]',
  )
    .optional()
    .describe('Certificate names that may do everything'),
  peers: list(name('S4'), '[S4]').optional().describe('Replicas that may join although no admin has added them'),
  clients: z
    .record(text(holderPattern, 'a name', 'alice').meta({ pattern: publishedHolderPattern }), client, {
      error: (issue) =>
        issue.code === 'invalid_key' ? issue.issues[0]?.message : 'is not a mapping, for example {alice: {debit: [A]}}',
    })
    .optional()
    .describe('The rights of each client, by certificate name'),
});

/**
 * The schema of `cluster.yaml`, over scalars that are still their source text: `id: 007` is the name 007, and no
 * number passes through a double. What concerns several fields at once is checked in `check-cluster.ts`.
 */
export const clusterSchema = mapping({
  cluster: name('bank').describe('Unique name of the cluster'),
  servers: list(server, '[{id: S1, address: 127.0.0.1:7001}]').max(maxServers, {
    error: ({ input }) => `names ${(input as unknown[]).length} servers: a cluster has at most ${maxServers}`,
  }),
  ledger: ledger.optional(),
  registers: list(register, '[{key: "config/*", writer: S1, readers: [S1, S2, S3]}]').optional(),
  tokens: path('tokens.yaml').optional().describe('Path of a token replication scheme'),
  tls: tls.optional().describe('Turns on TLS. Paths of PEM files, relative to this file'),
  access: accessSchema.optional().describe('Who may do what; everything else is denied. Needs tls'),
});

/** What the schema lets through: the fields as written, balances as numbers. */
export type WrittenCluster = z.output<typeof clusterSchema>;

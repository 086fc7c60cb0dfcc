import { addressPattern } from './address.js';
import { quote } from './config-error.js';
import {
  dictionary,
  list,
  mapping,
  oneOf,
  optional,
  published,
  required,
  text,
  type Shape,
  type ValueOf,
} from './shapes.js';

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

/**
 * The published schema says a little less than the pattern: YAML readers that guess types see some names as numbers,
 * and few validators know Unicode classes.
 */
function publishedLoosely(shape: Shape<string>, pattern: string): Shape<string> {
  return published(shape, { type: ['string', 'number'], pattern });
}

function name(example: string, pattern = namePattern): Shape<string> {
  const what = 'a name (1 to 64 characters, at least one letter or digit, no slash, control character or outer space)';
  return publishedLoosely(text(pattern, what, example), '^[^/\\\\]{1,64}$');
}

function address(example: string): Shape<string> {
  return text(addressPattern, 'host:port', example);
}

function balance(): Shape<bigint> {
  const what = `a whole number from 0 to ${maxBalance}`;
  const digits = text(/^(?:0|[1-9]\d{0,19})$/, what, '100');
  return {
    jsonSchema: { ...digits.jsonSchema, type: ['integer', 'string'], minimum: 0 },
    read(written, path, problems) {
      const amount = BigInt(digits.read(written, path, problems));
      if (amount > maxBalance) problems.push({ path, message: `${quote(written)} is not ${what}` });
      return amount;
    },
  };
}

function filePath(example: string): Shape<string> {
  return published(text(/^[^\p{Cc}]+$/u, 'a path', example), { pattern: '.' });
}

const tls = mapping({
  ca: required(filePath('certs/ca.pem'), 'The root certificates that servers and clients trust'),
  cert: optional(filePath('certs/{id}.pem'), "Each server's certificate; {id} stands for its id"),
  key: optional(filePath('certs/{id}.key'), "Each server's private key; {id} stands for its id"),
  clientCertificate: optional(
    oneOf(['required', 'optional']),
    'Whether clients need a certificate; required by default',
  ),
});

const server = mapping({
  id: required(name('S1'), 'Unique name of the server'),
  address: required(address('127.0.0.1:7001'), 'host:port of clients and peers'),
  admin: optional(address('127.0.0.1:8001'), 'host:port of health and metrics'),
  tls: optional(
    mapping({ cert: filePath('certs/S1.pem'), key: filePath('certs/S1.key') }),
    'Certificate and key of this server, instead of those in the tls section',
  ),
});

function serverList(): Shape<ValueOf<typeof server>[]> {
  const unlimited = list(server, '[{id: S1, address: 127.0.0.1:7001}]');
  return {
    jsonSchema: { ...unlimited.jsonSchema, maxItems: maxServers },
    read(written, path, problems) {
      const servers = unlimited.read(written, path, problems);
      if (servers.length > maxServers) {
        problems.push({ path, message: `names ${servers.length} servers: a cluster has at most ${maxServers}` });
      }
      return servers;
    },
  };
}

const account = mapping({
  id: required(name('alice', accountPattern), 'Unique name of the account'),
  home: required(name('S1'), 'The server that executes its outgoing transfers'),
  initial: optional(balance(), 'Initial balance; ledger.initial by default'),
});

const ledger = mapping({
  initial: optional(balance(), 'Initial balance of each account; 100 by default'),
  accounts: optional(list(account, '[{id: alice, home: S1}]'), 'By default one account per server, of its name'),
});

const registerKey = text(/^[^\p{C}*]{1,255}\*?$|^\*$/u, 'a key, or a key prefix followed by *', 'config/*');

const register = mapping({
  key: required(publishedLoosely(registerKey, '^[^*]{1,255}\\*?$|^\\*$'), 'A key, or a prefix followed by *'),
  writer: required(name('S1'), 'The one server that writes, or any'),
  readers: required(list(name('S2'), '[S1, S2, S3]'), 'The servers that read'),
});

/** A list of names, or of prefixes followed by `*`. */
function rules(what: string, example: string): Shape<string[]> {
  const rule = text(rulePattern, `${what}, or a prefix followed by *`, example);
  return list(publishedLoosely(rule, '^[^*]{1,512}\\*?$|^\\*$'), `["${example}"]`);
}

const tokenRights = mapping({
  read: optional(rules('a token id', '1020'), 'Tokens that it may read'),
  write: optional(rules('a token id', '1020'), 'Tokens that it may create, write, drop and read'),
});

const client = mapping({
  debit: optional(rules('an account', 'alice'), 'Accounts that it may transfer from'),
  balance: optional(rules('an account', 'alice'), 'More accounts whose balances it may read'),
  statement: optional(rules('an account', 'alice'), 'More accounts whose statements and balances it may read'),
  open: optional(rules('an account', 'shop-*'), 'Accounts that it may open'),
  read: optional(rules('a key', 'config/*'), 'Keys that it may read'),
  write: optional(rules('a key', 'config/*'), 'Keys that it may write, delete and read'),
  tokens: optional(tokenRights),
});

const adminName = publishedLoosely(text(holderPattern, 'a name or a URI', 'ops'), publishedHolderPattern);
const clientName = published(text(holderPattern, 'a name', 'alice'), { pattern: publishedHolderPattern });

export const accessSchema = mapping({
  admins: optional(list(adminName, '[ops]'), 'Certificate names that may do everything'),
  peers: optional(list(name('S4'), '[S4]'), 'Replicas that may join although no admin has added them'),
  clients: optional(
    dictionary(clientName, client, '{alice: {debit: [A]}}'),
    'The rights of each client, by certificate name',
  ),
});

/**
 * The schema of `cluster.yaml`, over scalars that are still their source text: `id: 007` is the name 007, and no
 * number passes through a double. What concerns several fields at once is checked in `check-cluster.ts`.
 */
export const clusterSchema = mapping({
  cluster: required(name('bank'), 'Unique name of the cluster'),
  servers: serverList(),
  ledger: optional(ledger),
  registers: optional(list(register, '[{key: "config/*", writer: S1, readers: [S1, S2, S3]}]')),
  tokens: optional(filePath('tokens.yaml'), 'Path of a token replication scheme'),
  tls: optional(tls, 'Turns on TLS. Paths of PEM files, relative to this file'),
  access: optional(accessSchema, 'Who may do what; everything else is denied. Needs tls'),
});

/** What the schema lets through: the fields as written, balances as numbers. */
export type WrittenCluster = ValueOf<typeof clusterSchema>;

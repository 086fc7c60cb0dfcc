import { existsSync, writeFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { checkCluster, quote } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { fieldsOf } from '@synod/kernel/internal/error-fields';
import { counted } from '@synod/kernel/internal/narrator';
import { followLinks, replaceFile } from '../files/output-file.js';
import { makeDirectory, remove, undoOnFailure } from '../files/undo.js';
import { Authority, newCa, newKey, readIssued, type Subject } from './authority.js';

/** What `writeCertificates` is to issue. */
export interface CertificateOrder {
  readonly directory: string;
  readonly subjects: readonly Subject[];
  readonly days: number;
  /** Replaces certificates that exist, and keeps their keys and hosts. */
  readonly renew?: boolean;
  /** The directory of the CA that this one replaces. A server's first certificate keeps the hosts that it has there. */
  readonly predecessor?: string;
  /** A new file that belongs with the certificates, such as a `cluster.yaml`. */
  readonly also?: { readonly path: string; readonly text: string };
}

interface PlannedFile {
  readonly path: string;
  readonly text: string;
  readonly kind: 'key' | 'public' | 'renewal';
}

const dnsName = /^(?=.{1,253}$)(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$/;
const loopback = ['localhost', '127.0.0.1', '::1'];

/**
 * Writes `NAME.pem` and `NAME.key` for each subject, signed by the directory's CA, which is created if there is none.
 * Returns the lines that describe them. A key is never overwritten. Rejects with `SynodError` `invalid_argument` or
 * `config` before it has written anything. If a write fails or a signal comes, the new files are removed.
 */
export async function writeCertificates({
  directory,
  subjects,
  days,
  renew,
  predecessor,
  also,
}: CertificateOrder): Promise<string[]> {
  checkSubjects(subjects);
  const files: PlannedFile[] = [];
  const lines: string[] = [];
  const pathsOf = (name: string) => [join(directory, `${name}.pem`), join(directory, `${name}.key`)] as const;

  const [caPath, caKeyPath] = pathsOf('ca');
  let [ca, caKey] = [await readIfPresent(caPath), await readIfPresent(caKeyPath)];
  if (ca === undefined && caKey === undefined && !renew) {
    caKey = newKey();
    ca = await newCa(caKey);
    files.push({ path: caKeyPath, text: caKey, kind: 'key' }, { path: caPath, text: ca, kind: 'public' });
    lines.push(`${caPath}: new CA; keep ca.key off the servers`);
  }
  if (ca === undefined || caKey === undefined) {
    const missing = ca === undefined ? caPath : caKeyPath;
    throw new SynodError('config', `${missing} is missing: signing needs both files of the CA`);
  }
  const authority = await parsing(`${caPath} or its key`, () => new Authority(ca, caKey));

  for (const subject of subjects) {
    const [path, keyPath] = pathsOf(subject.name);
    const [old, oldKey] = [await readIfPresent(path), await readIfPresent(keyPath)];
    if (!renew && (old ?? oldKey) !== undefined) {
      throw new SynodError(
        'config',
        `${old === undefined ? keyPath : path} exists already; synod certs --renew renews it`,
      );
    }
    const issued = old === undefined ? undefined : await parsing(path, () => readIssued(old));
    const role = subject.hosts ? 'server' : 'client';
    if ((issued?.role ?? role) !== role) {
      throw new SynodError(
        'config',
        `${path} is not the certificate of a ${role}; remove it and its key to change that`,
      );
    }
    const key = oldKey ?? newKey();
    const inherited = issued || predecessor === undefined ? [] : await inheritedHosts(subject, subjects, predecessor);
    const hosts = hostsOf(subject, subjects, issued?.hosts ?? inherited);
    const { pem, notAfter } = await parsing(keyPath, () => authority.issue({ ...subject, hosts }, key, days));
    if (oldKey === undefined) files.push({ path: keyPath, text: key, kind: 'key' });
    files.push({ path, text: pem, kind: old === undefined ? 'public' : 'renewal' });
    lines.push(`${path}: ${role} ${subject.name}, valid until ${notAfter.toISOString().slice(0, 10)}`);
    // A certificate never outlasts its CA. A new CA is only seconds short of the longest certificate.
    const isShortened = notAfter.getTime() < Date.now() + days * 86_400_000 - 60_000;
    if (isShortened)
      lines.push(
        `${path}: gets less than the ${counted(days, 'day')} asked for, because the CA expires then; replace the CA`,
      );
    if (inherited.length > 0)
      lines.push(`${path}: keeps ${inherited.join(', ')} from its certificate in ${predecessor}`);
  }

  if (also) files.push({ ...also, kind: 'public' });
  await writeFiles(directory, files);
  return lines;
}

function writeFiles(directory: string, files: readonly PlannedFile[]): Promise<void> {
  return undoOnFailure(async (undo) => {
    makeDirectory(directory, undo);
    for (const { path, text, kind } of files) {
      if (kind === 'renewal') {
        // A running server must never see half of a renewed certificate.
        await replaceFile(path, (file) => writeFile(file, text));
        continue;
      }
      const target = followLinks(path);
      writeFileSync(target, '', { flag: 'wx', mode: kind === 'key' ? 0o600 : 0o644 });
      undo(() => remove(target));
      await writeFile(target, text, { flag: 'r+', flush: true });
    }
  });
}

/** A DNS name in a certificate counts as a server id, so no server gets the id of another one as a host. */
function hostsOf({ name, hosts }: Subject, all: readonly Subject[], old: readonly string[] = []): string[] | undefined {
  if (!hosts) return undefined;
  const others = all.filter((other) => other.hosts && other.name !== name).map((other) => other.name.toLowerCase());
  const own = dnsName.test(name) && !name.startsWith('*') ? [name] : [];
  const wanted = [...own, ...loopback, ...old, ...hosts];
  return [...new Set(wanted.filter((host) => isIP(host) || !others.includes(host.toLowerCase())))];
}

/** The further hosts that a server's certificate in another directory has. */
async function inheritedHosts(subject: Subject, all: readonly Subject[], directory: string): Promise<string[]> {
  // The operator has not named this file, so it is no error if it is missing or holds something else.
  const former = await readFile(join(directory, `${subject.name}.pem`), 'utf8')
    .then(readIssued)
    .catch(() => undefined);
  if (!former || former.role === 'client') return [];
  const usual = hostsOf(subject, all) ?? [];
  const withFormer = hostsOf(subject, all, former.hosts) ?? [];
  return withFormer.filter((host) => !usual.includes(host));
}

function checkSubjects(subjects: readonly Subject[]): void {
  const seen = new Set<string>();
  for (const { name, hosts = [] } of subjects) {
    try {
      checkCluster({ cluster: 'any', servers: [{ id: name, address: 'localhost:1' }] }, 'names');
    } catch (cause) {
      throw new SynodError('invalid_argument', fieldsOf(cause).problem ?? (cause as Error).message, { cause });
    }
    // Some file systems ignore case, and so do DNS names.
    const folded = name.toLowerCase();
    if (folded === 'ca') throw new SynodError('invalid_argument', `${quote(name)} names the files of the CA`);
    if (seen.has(folded)) throw new SynodError('invalid_argument', `${quote(name)} is given twice`);
    seen.add(folded);
    const bad = hosts.find((host) => host.includes('%') || (!isIP(host) && !dnsName.test(host)));
    if (bad !== undefined) throw new SynodError('invalid_argument', `${quote(bad)} is not a DNS name or an IP address`);
  }
}

async function readIfPresent(path: string): Promise<string | undefined> {
  if (!existsSync(path)) return undefined;
  const text = await readFile(path, 'utf8');
  // OpenSSL would ask for the passphrase on the terminal.
  if (/BEGIN ENCRYPTED|Proc-Type:.*ENCRYPTED/.test(text))
    throw new SynodError('config', `${path} has a passphrase, which is not supported`);
  return text;
}

async function parsing<T>(what: string, use: () => T | Promise<T>): Promise<T> {
  try {
    return await use();
  } catch (cause) {
    if (cause instanceof SynodError) throw cause;
    throw new SynodError('config', `${what} is not valid PEM: ${(cause as Error).message}`, { cause });
  }
}

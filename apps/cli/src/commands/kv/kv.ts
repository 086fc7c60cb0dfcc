import { Option, type Command } from 'commander';
import { SynodError } from '@synod/kernel';
import type { RemoteOptions } from '@synod/kv';
import { importStore, type Imported, type OnProgress, type OpenSource } from '@synod/kv/internal/import';
import { tlsOptionsOf, useTls } from '@synod/transport/internal/client-tls';
import { counted } from '@synod/kernel/internal/narrator';
import type { ExitCode } from '../../exit-codes.js';
import { credentialsOf, sourceUser } from '../etcd-user.js';
import { addJobCommands } from './jobs.js';
import { addKeyCommands } from './keys.js';
import { addLockCommands } from './locks.js';
import { endpointsIn, storeIn, withStore, type StoreChoices } from './store.js';
import { request } from '../request.js';
import { writeErr, writeFound } from '../write-out.js';

interface ImportChoices extends StoreChoices, Partial<Record<'fromCa' | 'fromCert' | 'fromKey' | 'fromUser', string>> {
  readonly from?: string;
  readonly fromData?: string;
}

const progressEveryMs = 1_000;

/** `synod kv`. */
export function addKv(program: Command, end: (code: ExitCode) => void): void {
  const kv = program.command('kv').description('work with a key-value store');
  addKeyCommands(kv, end);
  addLockCommands(kv, end);
  addJobCommands(kv, end);
  const fromData = new Option(
    '--from-data <dir>',
    'data directory of the source: a stopped single-node store, or a running shared one',
  );
  const importing = kv
    .command('import')
    .description('copy a store whose writers are stopped into an empty one; each may be Synod or etcd')
    .option('--from <host:port,…>', 'client addresses or URLs of the source')
    .addOption(fromData.conflicts(['from', 'fromCa', 'fromCert', 'fromKey', 'fromUser']))
    .option('--from-ca <file>', 'connect to the source with TLS and trust this CA (PEM)')
    .option('--from-cert <file>', 'client certificate for the source (PEM)')
    .option('--from-key <file>', 'private key of that certificate (PEM)')
    .option('--from-user <name>', 'user at the source, whose password is in SYNOD_FROM_PASSWORD');
  withStore(importing).action((choices: ImportChoices) => {
    const { json } = choices;
    const render = ({ keys, leases, sourceRevision, revision }: Imported): string[] => [
      `imported ${counted(keys, 'key')} and ${counted(leases, 'lease')} of revision ${sourceRevision}; the store serves at revision ${revision}`,
    ];
    const run = async (): Promise<void> => {
      const store = storeIn(choices);
      useTls({}, false); // otherwise a source without TLS would get the store's certificates as its default
      const progress = json ? (): void => {} : progressPrinter();
      const advice = (text: string): void => writeErr(`${text}\n`);
      const source = await sourceIn(choices);
      const imported = await importStore(source, store, progress, advice).catch((error: unknown) => {
        throw withTlsAdvice(error, source, store);
      });
      await writeFound(imported, { json, render });
    };
    return request(run, { json, end });
  });
}

async function sourceIn(choices: ImportChoices): Promise<RemoteOptions | OpenSource> {
  const { from, fromData, fromCa: ca, fromCert: cert, fromKey: key, fromUser: user } = choices;
  if (fromData !== undefined) {
    const { sourceInDirectory } = await import('./import-source.js'); // slow to load
    return sourceInDirectory(fromData, choices.timeout);
  }
  const wrong = (message: string): SynodError => new SynodError('invalid_argument', message);
  if (from === undefined) throw wrong('name the source with --from or --from-data');
  if ((cert === undefined) !== (key === undefined)) throw wrong('give both --from-cert and --from-key');
  if (ca === undefined && (cert !== undefined || from.includes('https://'))) throw wrong('TLS needs --from-ca');
  const credentials = credentialsOf(user, sourceUser);
  return { endpoints: endpointsIn('--from', from), tls: tlsOptionsOf({ ca, cert, key }), ...credentials };
}

/** A port with TLS just closes a connection in plain text, which looks like a server that is down. */
function withTlsAdvice(
  error: unknown,
  source: RemoteOptions | OpenSource,
  target: ReturnType<typeof storeIn>,
): unknown {
  if (!(error instanceof SynodError) || !['unavailable', 'deadline'].includes(error.code)) return error;
  const isOfSource = error.message.startsWith('cannot read the source');
  const side = isOfSource ? source : target;
  if (!('endpoints' in side) || side.tls !== undefined) return error;
  const advice = isOfSource ? 'If the source uses TLS, give --from-ca' : 'If the target uses TLS, give --ca';
  return new SynodError(error.code, `${error.message}. ${advice}`, { definite: error.definite, cause: error });
}

function progressPrinter(): OnProgress {
  let printedAt = -Infinity;
  return (what, done, total) => {
    if (done < total && performance.now() < printedAt + progressEveryMs) return;
    printedAt = performance.now();
    writeErr(`${done} of ${total} ${what}\n`);
  };
}

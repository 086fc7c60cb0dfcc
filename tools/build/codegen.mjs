// The target `build` of proto/. It generates packages/rpc/src/gen from the protos and from gRPC's own health service (buf
// with ts-proto, see proto/buf.gen.yaml), with the descriptors of all services for server reflection. It also copies the
// protos and those descriptors to packages/transport/proto, for clients in any language.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { removeSync } from './remove-sync.mjs';

const root = new URL('../../', import.meta.url);
const path = (relative) => fileURLToPath(new URL(relative, root));

const scratch = mkdtempSync(join(tmpdir(), 'synod-codegen-'));
process.on('exit', () => removeSync(scratch));
// Descriptor sets are lists: one behind the other they are one list.
const descriptors = Buffer.concat(
  ['proto', 'node_modules/grpc-health-check/proto'].map((folder) => {
    const file = join(scratch, 'set.binpb');
    buf('build', path(folder), '--as-file-descriptor-set', '-o', file); // with comments: reflection shows them
    return readFileSync(file);
  }),
);

buf('generate');
writeFileSync(
  path('packages/rpc/src/gen/descriptors.ts'),
  `export const descriptors: string = '${descriptors.toString('base64')}';\n`,
);

const shipped = path('packages/transport/proto');
removeSync(shipped);
mkdirSync(shipped, { recursive: true });
await cp(path('proto/synod'), `${shipped}/synod`, { recursive: true });
writeFileSync(`${shipped}/descriptors.binpb`, descriptors);

function buf(...args) {
  const { status, error } = spawnSync(process.execPath, [path('node_modules/@bufbuild/buf/bin/buf'), ...args], {
    cwd: path('proto'),
    stdio: 'inherit',
    env: { ...process.env, PATH: `${path('node_modules/.bin')}${delimiter}${process.env.PATH}` },
  });
  if (error) throw error;
  if (status !== 0) process.exit(status ?? 1);
}

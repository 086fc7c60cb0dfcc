import { readFileSync } from 'node:fs';

const { dependencies } = JSON.parse(readFileSync(new URL('package.json', import.meta.url), 'utf8'));

export default {
  ignoreExportsUsedInFile: {
    interface: true,
    type: true,
  },
  ignoreBinaries: ['cc', 'etcd', 'mkfifo', 'prlimit'],
  workspaces: {
    '.': {
      entry: [
        'bin/*.js',
        'tools/{build,checks,docs,jest,mutants}/*.mjs',
        '{tools,e2e}/**/*.test.mjs',
        'e2e/network/{scenario,instances,packet-loss,swapped-addresses,vanished-host}.mjs',
        'e2e/long-runs/replica-server.mjs',
        'e2e/*/{backlog,idle,store}-worker.mjs',
        'tools/checks/report-loads.mjs',
        'e2e/month/service.mjs',
        'e2e/proxies/workload.mjs',
        'e2e/guests/workloads.mjs',
        'tools/versus/{main,counter-worker,kv-bystander,replica-member}.mjs',
        'tools/compatibility/{servers,make-stores,print-commands}.mjs',
      ],
      project: ['{tools,e2e}/**/*.mjs', '*.js'],
      ignore: ['e2e/*/project/**'],
      jest: {
        config: ['tools/jest/jest.config.mjs'],
      },
      // Nx and buf run the first five. The root package also repeats the dependencies of the workspaces that it ships.
      ignoreDependencies: [
        '@bufbuild/buf',
        '@nx/js',
        'oxlint',
        'oxlint-tsgolint',
        'ts-proto',
        ...Object.keys(dependencies),
      ],
      ignoreBinaries: ['apt-get', 'dpkg', 'ip', 'ldd', 'micromamba', 'mount', 'promtool', 'setpriv', 'tigerbeetle'],
    },
    '{packages,apps}/*': {
      entry: ['{src,test,e2e}/**/*.test.{ts,tsx}'],
      project: ['{src,test,e2e}/**/*.{ts,tsx}', 'bin/*.js'],
    },
    'apps/cli': {
      entry: ['{src,test,e2e}/**/*.test.{ts,tsx}'],
      project: ['{src,test,e2e}/**/*.{ts,tsx}', 'bin/*.js'],
      ignoreDependencies: ['@synod/playground'],
      ignoreBinaries: ['etcdctl'],
    },
    'apps/kv-server': {
      entry: ['{src,test,e2e}/**/*.test.{ts,tsx}'],
      project: ['{src,test,e2e}/**/*.{ts,tsx}', 'bin/*.js'],
      ignoreBinaries: ['etcd'],
    },
    'apps/playground': {
      entry: ['src/main.tsx', 'src/stand-ins/*.ts', '{src,e2e}/**/*.test.ts'],
      project: ['{src,test,e2e}/**/*.{ts,tsx}'],
      ignoreDependencies: ['buffer'],
    },
    'packages/rpc': {
      entry: ['{src,test,e2e}/**/*.test.{ts,tsx}'],
      project: ['{src,test,e2e}/**/*.{ts,tsx}', 'bin/*.js'],
      ignoreDependencies: ['grpc-health-check'],
    },
    'packages/server': {
      entry: ['{src,test,e2e}/**/*.test.{ts,tsx}'],
      project: ['{src,test,e2e}/**/*.{ts,tsx}', 'bin/*.js'],
      ignoreDependencies: ['@synod/transport'],
    },
    'packages/storage': {
      entry: ['src/**/*.test.ts', 'test/writer.ts', 'test/failed-set-format.ts'],
      project: ['{src,test}/**/*.ts'],
    },
  },
};

// The boundaries of the packages (docs/internals/architecture.md). `npm run lint` checks them in each package's folder,
// over `src`, `test` and `e2e`. Every package may import only what its package.json declares.
const { basename, dirname, join } = require('node:path');

/** The layers: a package that is listed here may import only those beside its name. */
const may = {
  kernel: [],
  register: ['kernel'],
  paxos: ['kernel'],
  ledger: ['kernel', 'paxos'],
  cluster: ['kernel'],
  storage: ['kernel'],
  metrics: ['kernel'],
  rpc: ['kernel'],
  transport: ['kernel', 'rpc', 'paxos', 'ledger', 'register', 'tokens'],
  client: ['kernel', 'ledger', 'register', 'tokens', 'transport'],
  server: ['kernel', 'cluster', 'storage', 'metrics', 'rpc'],
  replica: ['kernel', 'paxos', 'cluster', 'server'],
  kv: ['kernel', 'cluster', 'replica', 'rpc', 'server'],
  'kv-server': ['kernel', 'cluster', 'kv', 'server'],
  simulator: ['kernel'],
  linearizability: ['kernel'],
  tokens: ['kernel', 'cluster', 'register'],
  'paxos-server': ['kernel', 'paxos', 'ledger', 'cluster', 'transport', 'server'],
  'register-server': ['kernel', 'register', 'tokens', 'transport', 'server'],
  pty: [],
  tui: ['kernel', 'ledger', 'client'],
  playground: ['kernel', 'paxos', 'ledger', 'register', 'tokens', 'replica', 'simulator'],
  lab: [
    'kernel',
    'paxos',
    'ledger',
    'register',
    'tokens',
    'cluster',
    'storage',
    'metrics',
    'transport',
    'client',
    'server',
    'replica',
    'kv',
    'linearizability',
    'simulator',
  ],
};
/** What the `simulation` folder of a package may import besides: who uses it brings those along. */
const mayToSimulate = {
  register: ['simulator', 'linearizability'],
  ledger: ['simulator'],
  replica: ['simulator'],
  kv: ['simulator', 'linearizability'],
};
/** What a published `testing` folder may import besides. The rest of the package must not load it. */
const mayInTesting = { server: ['transport'], replica: ['simulator'], kv: [] };
/** The folders of a package, lowest first. Each may import only itself and those before it, so they form no cycle. */
const folderOrders = {
  kv: ['common', 'protocol', 'store', 'updates', 'node', 'server', 'client', 'jobs', 'shared', 'migration'],
};
/** Libraries and internal modules, and the only packages that know them. The rule is named after the first. */
const secrets = [
  { owners: ['transport', 'rpc', 'kv'], path: 'node_modules/(@bufbuild|@grpc|grpc-health-check|protobufjs)/' },
  { owners: ['storage'], path: 'node_modules/(classic-level|fs-native-extensions)/' },
  {
    owners: ['rpc', 'transport'],
    path: '/rpc/src/(?!(index|client|etcd|etcd-connection|etcd-encoders|server|server-parts|testing/index|host/fault-barrier|connection/local-socket|error-fields|errors/wire-errors|grpc/status)\\.ts$)',
  },
];

// No application below the replica: whoever embeds a replicated log installs none of these.
const applications = ['ledger', 'register', 'tokens', 'transport', 'kv'];
const belowReplica = new Set(['replica']);
for (const name of belowReplica) {
  if (applications.includes(name)) throw new Error(`.dependency-cruiser.cjs puts ${name} below the replica`);
  for (const lower of may[name]) belowReplica.add(lower);
}

const self = basename(process.cwd());
const isApp = basename(dirname(process.cwd())) === 'apps';
const { exports: published, dependencies = {}, devDependencies = {}, peerDependencies = {} } = require(
  join(process.cwd(), 'package.json'),
);

/** Tests, and what only tests use: `testing` folders, unless the package publishes its own. */
const testPath = published['./testing'] ? '^src/.*\\.test\\.tsx?$' : '^src/.*(\\.test\\.tsx?$|(?<=/)testing/)';
/** Made of the published proto files alone, as others would make it: it knows the libraries, and nothing of ours. */
const foreignClient = '^test/foreign-client\\.ts$';
const simulationPath = '^src/simulation/';
const testingPath = '^src/testing/';
const sources = { path: '^src/', pathNot: [testPath, simulationPath, ...(mayInTesting[self] ? [testingPath] : [])] };
const simulations = { path: simulationPath, pathNot: testPath };
const tests = { path: [testPath, '^(test|e2e)/'] };
/** Any other package of the workspace but those named, seen from a package folder. */
const otherPackagesBut = (names) => ({
  path: '^\\.\\./(\\.\\./(packages|apps)/)?[^./][^/]*/',
  pathNot: names.map((name) => `^\\.\\./(\\.\\./(packages|apps)/)?${name}/`),
});
/** npm packages are checked by dependency type; links inside the workspace have none, so they are checked by path. */
const packagesOf = (declared) =>
  Object.keys(declared).flatMap((name) => (name.startsWith('@synod/') ? [name.slice('@synod/'.length)] : []));
const below = may[self] ?? packagesOf(dependencies);

module.exports = {
  forbidden: [
    { name: 'imports-only-what-is-below', severity: 'error', from: sources, to: otherPackagesBut(below) },
    // This holds for tests too. The lab depends on the servers only to launch them, which needs no import.
    ...(isApp
      ? []
      : [
          {
            name: 'no-package-imports-an-app',
            severity: 'error',
            from: { path: '^(src|test|e2e)/' },
            to: { path: '^\\.\\./\\.\\./apps/' },
          },
        ]),
    {
      name: 'declared-in-package-json',
      severity: 'error',
      from: sources,
      to: otherPackagesBut(packagesOf(dependencies)),
    },
    {
      name: 'simulations-import-only-what-is-below',
      severity: 'error',
      from: simulations,
      to: otherPackagesBut([...below, ...(mayToSimulate[self] ?? [])]),
    },
    {
      name: 'declared-for-simulations-in-package-json',
      severity: 'error',
      from: simulations,
      to: otherPackagesBut(packagesOf({ ...dependencies, ...peerDependencies })),
    },
    ...(mayInTesting[self]
      ? [
          {
            name: 'testing-imports-only-what-is-below',
            severity: 'error',
            from: { path: testingPath, pathNot: testPath },
            to: otherPackagesBut(
              [...below, ...mayInTesting[self]].filter((name) =>
                packagesOf({ ...dependencies, ...peerDependencies }).includes(name),
              ),
            ),
          },
          { name: 'the-rest-needs-no-testing', severity: 'error', from: sources, to: { path: testingPath } },
        ]
      : []),
    {
      name: 'loads-no-testing-entry-point',
      severity: 'error',
      from: { path: '^src/', pathNot: [testPath, simulationPath, '/testing/'] },
      to: { path: '^\\.\\./.*/src/testing/' },
    },
    { name: 'the-rest-needs-no-simulation', severity: 'error', from: sources, to: { path: simulationPath } },
    {
      name: 'declared-for-tests-in-package-json',
      severity: 'error',
      from: tests,
      to: otherPackagesBut(packagesOf({ ...dependencies, ...devDependencies })),
    },
    {
      name: 'npm-package-declared-in-package-json',
      severity: 'error',
      from: { path: '^src/', pathNot: testPath },
      to: { dependencyTypes: ['npm-no-pkg', 'npm-unknown', 'npm-dev'] },
    },
    { name: 'tests-are-for-tests', severity: 'error', from: { path: '^src/', pathNot: testPath }, to: tests },
    ...(folderOrders[self] ?? []).map((folder, index, order) => ({
      name: `${folder}-imports-only-lower-folders`,
      severity: 'error',
      from: { path: `^src/${folder}/`, pathNot: testPath },
      to: { path: '^src/', pathNot: `^src/(${order.slice(0, index + 1).join('|')})/` },
    })),
    { name: 'no-cycles', severity: 'error', from: { path: '^(src|test|e2e)/' }, to: { circular: true } },
    { name: 'not-unresolvable', severity: 'error', from: { path: '^(src|test|e2e)/' }, to: { couldNotResolve: true } },
    ...secrets
      .filter(({ owners }) => !owners.includes(self))
      .map(({ owners, path }) => ({
        name: `only-${owners[0]}-knows-its-libraries`,
        severity: 'error',
        from: { path: '^(src|test|e2e)/', pathNot: foreignClient },
        to: { path },
      })),
  ],
  options: {
    // Every rule is about the imports of this package, so other packages need not be read.
    doNotFollow: { path: ['node_modules', '^\\.\\./'] },
    tsPreCompilationDeps: true,
    combinedDependencies: false,
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['@synod/source', 'import', 'node', 'default'],
      extensions: ['.ts', '.tsx', '.js', '.d.ts', '.json'],
    },
  },
};

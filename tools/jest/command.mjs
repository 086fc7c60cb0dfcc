import { fileURLToPath } from 'node:url';

const config = fileURLToPath(new URL('./jest.config.mjs', import.meta.url));

export const jest = fileURLToPath(import.meta.resolve('jest/bin/jest'));

export const nodeFlags = [
  // Tests are ES modules.
  '--experimental-vm-modules',
  '--disable-warning=ExperimentalWarning',
  // Simulations make much short-lived garbage, and a larger young generation collects it less often.
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
];

/** The arguments with which Jest runs over one folder. */
export function jestArguments(rootDir) {
  return ['--config', config, '--rootDir', rootDir];
}

/** What Nx has set for its task would mislead an Nx that a test starts, perhaps in another clone. */
const setByNx = Object.keys(process.env).filter((name) => name.startsWith('NX_'));

export const jestEnvironment = {
  ...Object.fromEntries(setByNx.map((name) => [name, undefined])),
  // Nx sets it for its tasks; rendered-string tests need it off.
  FORCE_COLOR: '0',
  // Node reads these at every start, 0.1 s for a whole bundle, and tests start it a thousand times. Only npm needs them.
  NODE_EXTRA_CA_CERTS: undefined,
  CA_CERTS_FOR_NPM: process.env.NODE_EXTRA_CA_CERTS ?? process.env.CA_CERTS_FOR_NPM,
};

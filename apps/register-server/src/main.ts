import { resolve } from 'node:path';
import { escapeControls } from '@synod/kernel';
import { runOptions, runServer } from '@synod/server';
import { loadRegisterConfig } from '@synod/tokens';
import { addressIn, defaultDataOf, defaults, parseArguments, program } from './arguments.js';
import { nodeIn } from './options.js';
import { startRegisterServer } from './start.js';

/** Runs the command until the server ends. Resolves to the exit code; a failure is one line on stderr. */
export function main(argv: readonly string[]): Promise<number> {
  return runServer(program, async () => {
    const flags = parseArguments(argv);
    if (!flags) return undefined;
    const { config, id, maxRange, replacement } = flags;
    const options = {
      ...runOptions(flags),
      listen: addressIn(flags),
      config: await loadRegisterConfig(config),
      id,
      maxRange,
      replacement,
    };
    if (flags.data !== defaults.data) return startRegisterServer(options);
    const dataDirectory = resolve(defaultDataOf(nodeIn(options)));
    const server = await startRegisterServer({ ...options, dataDirectory });
    process.stderr.write(
      escapeControls(`${program}: storing data in ${dataDirectory}; use --data DIR to change this\n`),
    );
    return server;
  });
}

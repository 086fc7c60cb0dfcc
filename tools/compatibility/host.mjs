// Runs servers in a process of their own, so that they can be killed, and calls their methods by messages.
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Subprocess } from '@synod/server/internal/subprocess';

const program = fileURLToPath(import.meta.url);

/**
 * Starts a process that hosts the given servers.
 *
 * @param {URL} module Exports `start(options)`, which starts one server and resolves to an object with its methods.
 * @param {{ id: string }[]} servers The options of each, as JSON. They start in this order.
 */
export function startHost(module, servers) {
  const host = new Subprocess(process.execPath, [program, module.href, JSON.stringify(servers)], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  const answer = async () => (await host.whileRunning(once(host.child, 'message')))[0].result;
  return {
    process: host,
    started: answer(),
    /** One call at a time. @param {string} id @param {string} method @param {unknown} [argument] */
    call(id, method, argument) {
      host.child.send({ id, method, argument });
      return answer();
    },
  };
}

/** @param {string[]} args */
async function serve([module = '', servers = '']) {
  const { start } = await import(module);
  const running = new Map();
  for (const options of JSON.parse(servers)) running.set(options.id, await start(options));
  process.on('message', async (/** @type {any} */ { id, method, argument }) => {
    process.send?.({ result: await running.get(id)[method](argument) });
  });
  process.on('disconnect', () => process.exit());
  process.send?.({});
}

// Not awaited, because the hosted module may import this one.
if (process.argv[1] === program) void serve(process.argv.slice(2));

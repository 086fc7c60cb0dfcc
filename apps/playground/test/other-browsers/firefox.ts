// Headless Firefox, driven by Marionette: its built-in form of WebDriver, which needs neither a driver nor a library.
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { until } from '@synod/kernel/testing';
import { findProgram } from '@synod/server/internal/subprocess';
import type { Driver, ElementReference, OtherBrowser } from './driver.js';
import type { Programs } from './programs.js';

type Reply = [kind: 1, id: number, error: { message: string } | null, result: { value: unknown } | null];

const executable = findProgram('firefox-esr') ?? findProgram('firefox');

/** Each packet is its length in bytes, a colon, and JSON. */
async function* packetsOf(socket: Socket): AsyncGenerator<unknown> {
  let buffered = Buffer.alloc(0);
  for await (const chunk of socket) {
    buffered = Buffer.concat([buffered, chunk as Buffer]);
    while (buffered.includes(':')) {
      const colon = buffered.indexOf(':');
      const end = colon + 1 + Number(buffered.toString('ascii', 0, colon));
      if (buffered.length < end) break;
      yield JSON.parse(buffered.toString('utf8', colon + 1, end));
      buffered = buffered.subarray(end);
    }
  }
  throw new Error('Firefox has closed the connection');
}

async function start(programs: Programs): Promise<Driver> {
  const profile = programs.home;
  // With port 0, Firefox chooses a free port, and writes it into the profile.
  writeFileSync(join(profile, 'user.js'), 'user_pref("marionette.port", 0);\n');
  programs.start(executable!, ['--headless', '--marionette', '--no-remote', '--profile', profile]);
  const portFile = join(profile, 'MarionetteActivePort');
  const port = await until(() => Number(readFileSync(portFile, 'utf8')), 'Firefox listens', { ignoreErrors: true });
  const socket = connect(port, '127.0.0.1');
  const packets = packetsOf(socket);
  await packets.next(); // the greeting
  let commands = 0;

  /** One command at a time may be in progress. */
  async function send<T>(command: string, parameters: object): Promise<T> {
    const packet = JSON.stringify([0, ++commands, `WebDriver:${command}`, parameters]);
    socket.write(`${Buffer.byteLength(packet)}:${packet}`);
    const [, , error, result] = (await packets.next()).value as Reply;
    if (error) throw new Error(`Firefox refused ${command}: ${error.message}`);
    return result?.value as T;
  }

  await send('NewSession', {});
  return {
    navigate: (url) => send('Navigate', { url }),
    execute: (script) => send('ExecuteScript', { script, args: [] }),
    async click(xpath) {
      const element = await send<ElementReference>('FindElement', { using: 'xpath', value: xpath });
      return send('ElementClick', { id: Object.values(element)[0] });
    },
    resize: (width, height) => send('SetWindowRect', { width, height }),
    screenshot: () => send('TakeScreenshot', { full: false }),
  };
}

export const firefox: OtherBrowser = { name: 'Firefox', isInstalled: executable !== undefined, start };

import { Option, type Command } from 'commander';
import { renderSilenced, renderUnsilenced } from './silence-answers.js';
import type { ExitCode } from '../../exit-codes.js';
import { writeFound } from '../write-out.js';
import { milliseconds } from '../arguments.js';
import { request } from '../request.js';
import { reachServer } from '../target.js';
import { serverIn, withServer, type RequestChoices } from '../target-options.js';

type End = (code: ExitCode) => void;

interface SubjectChoices extends RequestChoices {
  readonly token: string | undefined;
  readonly key: string | undefined;
}

interface SilenceChoices extends SubjectChoices {
  readonly phase: 'read' | 'write' | undefined;
  /** Seconds on the command line, milliseconds here. */
  readonly after: number;
}

/** The request holds the delay as 32 bits of milliseconds. */
const maxAfter = Math.floor((2 ** 32 - 1) / 1000);

/** `synod silence` and `synod unsilence`: stop and resume the messages of a server that allows faults. */
export function addSilence(program: Command, end: End): void {
  const toSilence = withSubject(program.command('silence'))
    .description('make a server stop sending messages, entirely or for one register (the server needs --allow-faults)')
    .addOption(new Option('--phase <phase>', 'apply only to this phase of each operation').choices(['read', 'write']))
    .option('--after <seconds>', 'delay before the silence starts', milliseconds({ least: 0, most: maxAfter }), 0);
  withServer(toSilence).action((choices: SilenceChoices) => silence(choices, end));

  const toUnsilence = withSubject(program.command('unsilence')).description('lift one or all silences of a server');
  withServer(toUnsilence).action((choices: SubjectChoices) => unsilence(choices, end));
}

function withSubject(command: Command): Command {
  return command
    .option('--token <id>', 'apply only to this token')
    .addOption(new Option('--key <key>', 'apply only to this register').conflicts('token'));
}

function silence({ token, key, phase, after: afterMs, json, ...choices }: SilenceChoices, end: End): Promise<void> {
  return request(
    async () => {
      const server = serverIn({ json, ...choices });
      await reachServer(server, ({ admin }, options) => admin.silence({ token, key, phase, afterMs }, options));
      const found = { server: server.address, token, key, phase, afterMs };
      await writeFound(found, { json, render: renderSilenced });
    },
    { json, end },
  );
}

function unsilence({ token, key, json, ...choices }: SubjectChoices, end: End): Promise<void> {
  return request(
    async () => {
      const server = serverIn({ json, ...choices });
      await reachServer(server, ({ admin }, options) => admin.unsilence({ token, key }, options));
      await writeFound({ server: server.address, token, key }, { json, render: renderUnsilenced });
    },
    { json, end },
  );
}

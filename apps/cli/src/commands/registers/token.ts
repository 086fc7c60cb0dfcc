import type { Command } from 'commander';
import type { CallOptions, RegisterValue, TokenRead, TokenWritten } from '@synod/client';
import { SynodError } from '@synod/kernel';
import { lostWriterAdvice, tokenKey } from '@synod/tokens/internal/vocabulary';
import { checkDomain, checkId, checkName } from '@synod/tokens/vocabulary';
import {
  renderCreated,
  renderDropped,
  renderList,
  renderToken,
  tokenAnswer,
  type ListAnswer,
} from './token-answers.js';
import type { ExitCode } from '../../exit-codes.js';
import { uint64 } from '../arguments.js';
import { ask } from './ask.js';
import { withTarget, type TargetChoices } from '../target-options.js';
import { awaitSearch, reading, readingAt, writing, type SearchLimits } from '../token-search.js';
import { writeErr } from '../write-out.js';

type End = (code: ExitCode) => void;

interface IdChoices extends TargetChoices {
  readonly id: string;
}

interface WriteChoices extends IdChoices {
  readonly name: string;
  readonly low: bigint;
  readonly mid: bigint;
  readonly high: bigint;
}

/** Longer than a server takes to find that it has no majority. */
const stateTimeoutMs = 3_000;

/** `synod token create|drop|write|read|list`: one request about tokens. */
export function addToken(program: Command, end: End): void {
  const token = program.command('token').description('create, drop, write, read or list tokens');
  const about = (name: string, description: string): Command =>
    token.command(name).description(description).requiredOption('--id <id>', 'token ID', idOf);

  withTarget(about('create', 're-create a dropped token')).action((choices: IdChoices) => create(choices, end));
  withTarget(about('drop', 'drop a token, deleting its name, domain and state')).action((choices: IdChoices) =>
    drop(choices, end),
  );
  const toWrite = about('write', 'set the name and domain of a token, and print its partial state')
    .requiredOption('--name <name>', 'token name', nameOf)
    .requiredOption('--low <n>', 'start of the search range for both states (inclusive)', uint64('--low'))
    .requiredOption('--mid <n>', 'end of the range for the partial state (exclusive); low <= mid', uint64('--mid'))
    .requiredOption('--high <n>', 'end of the range for the final state (exclusive); mid < high', uint64('--high'));
  withTarget(toWrite).action((choices: WriteChoices) => write(choices, limitsOf(toWrite), end));
  const toRead = about('read', 'print a token, including its final state');
  withTarget(toRead).action((choices: IdChoices) => read(choices, limitsOf(toRead), end));
  withTarget(token.command('list').description('list the tokens of one server or of the whole cluster')).action(
    (choices: TargetChoices) => list(choices, end),
  );
}

function limitsOf(command: Command): SearchLimits {
  return {
    timeoutMs: command.opts<TargetChoices>().timeout,
    includesSearch: command.getOptionValueSource('timeout') !== 'default',
    onProgress: (line) => writeErr(`${line}\n`),
  };
}

/* Ids, names and domains are validated early, because the client would first look for a server. */

function idOf(text: string): string {
  checkId(text);
  return text;
}

function nameOf(text: string): string {
  checkName(text);
  return text;
}

function create({ id, ...choices }: IdChoices, end: End): Promise<void> {
  return ask({
    choices,
    end,
    render: renderCreated,
    server: async ({ tokens }, options) => ({ id, ...(await tokens.create(id, options).catch(adviseOnWriter)) }),
    cluster: async (client, options) => ({ id, ...(await client.token(id).create(options)) }),
  });
}

function drop({ id, ...choices }: IdChoices, end: End): Promise<void> {
  return ask({
    choices,
    end,
    render: renderDropped,
    server: async ({ tokens }, options) => ({ id, ...(await tokens.drop(id, options).catch(adviseOnWriter)) }),
    cluster: async (client, options) => ({ id, ...(await client.token(id).drop(options)) }),
  });
}

function write({ id, name, low, mid, high, ...choices }: WriteChoices, limits: SearchLimits, end: End): Promise<void> {
  const domain = { low, mid, high };
  checkDomain(domain);
  const answer = ({ partial, tag }: TokenWritten) => tokenAnswer({ id, name, domain, partial }, tag);
  return ask({
    choices,
    end,
    render: renderToken,
    async server({ tokens, registers }) {
      const make = (options: CallOptions) => tokens.write({ id, name, domain }, options);
      const readRegister = (options: CallOptions) => registers.read(tokenKey(id), options);
      return answer(await awaitSearch({ make, readRegister, numbers: mid - low }, limits).catch(adviseOnWriter));
    },
    cluster: async (client) => answer(await awaitSearch(writing(client.token(id), { name, domain }), limits)),
  });
}

function read({ id, ...choices }: IdChoices, limits: SearchLimits, end: End): Promise<void> {
  const answer = ({ token, tag }: TokenRead) => tokenAnswer(token, tag);
  return ask({
    choices,
    end,
    render: renderToken,
    server: async (calls) => answer(await awaitSearch(readingAt(calls, id), limits)),
    cluster: async (client) => answer(await awaitSearch(reading(client.token(id)), limits)),
  });
}

function list(choices: TargetChoices, end: End): Promise<void> {
  const briefly = { timeoutMs: Math.min(choices.timeout, stateTimeoutMs) };
  return ask({
    choices,
    end,
    render: renderList,
    async server({ tokens, registers }, options) {
      const listed = (await tokens.list(options)).map((id) => ({ id }));
      return withStates(listed, (id) => registers.read(tokenKey(id), briefly));
    },
    async cluster(client, options) {
      return withStates(await client.tokens.list(options), (id) => client.token(id).readRegister('read', briefly));
    },
  });
}

/** The list needs no majority and no right to read, so a token whose state cannot be read is listed all the same. */
async function withStates(
  listed: ListAnswer['tokens'],
  readRegister: (id: string) => Promise<RegisterValue>,
): Promise<ListAnswer> {
  const tokens = listed.map(async (token): Promise<ListAnswer['tokens'][number]> => {
    try {
      const { value, tag } = await readRegister(token.id);
      const isDropped = value === undefined && tag !== undefined;
      return isDropped ? { ...token, state: 'dropped' } : token;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      return { ...token, state: 'unknown' };
    }
  });
  return { tokens: await Promise.all(tokens) };
}

function adviseOnWriter(error: unknown): never {
  if (!(error instanceof SynodError) || error.code !== 'unavailable') throw error;
  throw new SynodError(error.code, `${error.message}. ${lostWriterAdvice}`, { definite: error.definite, cause: error });
}

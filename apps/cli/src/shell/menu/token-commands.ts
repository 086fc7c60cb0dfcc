import { parseDomain } from '@synod/tokens/vocabulary';
import { command, type Command } from './command.js';

const token = { kind: 'token', shown: '<id>' } as const;

const silenceArguments = [
  { kind: 'register server', shown: '<server>' },
  { kind: 'token', shown: '[token]', optional: true },
] as const;

/** The commands for tokens and their replicas. */
export const tokenCommands: readonly Command[] = [
  command({
    number: undefined,
    name: 'Tokens',
    of: 'registers',
    arguments: [],
    summary: 'list every token with its writer, its readers and the state of each replica',
    forecast: ({ registers }) => registers.forecast.tokens(),
    run: ({ registers }) => registers.tokens(),
  }),
  command({
    number: undefined,
    name: 'ReadToken',
    of: 'registers',
    arguments: [token, { kind: 'register server', shown: '[server]', optional: true }],
    summary: 'read a token from a majority of its replicas, at any of them or the one named',
    forecast: ({ registers }, [id, reader]) => registers.forecast.read(id, reader),
    run: ({ registers }, [id, reader], { search }) => registers.read(id, reader, search),
  }),
  command({
    number: undefined,
    name: 'WriteToken',
    of: 'registers',
    arguments: [
      token,
      { kind: 'text', shown: '<name>' },
      { kind: 'text', shown: '<low>' },
      { kind: 'text', shown: '<mid>' },
      { kind: 'text', shown: '<high>' },
    ],
    summary: 'set the name and domain of a token (low <= mid < high) and print its partial state',
    forecast: ({ registers }, [id, name, low, mid, high]) =>
      registers.forecast.write(id, name, parseDomain(low, mid, high)),
    run: ({ registers }, [id, name, low, mid, high], { search }) =>
      registers.write(id, name, parseDomain(low, mid, high), search),
  }),
  command({
    number: undefined,
    name: 'CreateToken',
    of: 'registers',
    arguments: [{ ...token, mayBeNew: true }],
    summary: 're-create a dropped token, or add one to the scheme of --tokens',
    forecast: ({ registers }, [id]) => registers.forecast.create(id),
    run: ({ registers }, [id], { search }) => registers.create(id, search),
  }),
  command({
    number: undefined,
    name: 'DropToken',
    of: 'registers',
    arguments: [token],
    summary: 'drop a token, deleting its name and state',
    forecast: ({ registers }, [id]) => registers.forecast.drop(id),
    run: ({ registers }, [id], { search }) => registers.drop(id, search),
  }),
  command({
    number: undefined,
    name: 'Silence',
    of: 'registers',
    arguments: silenceArguments,
    summary: 'make a server stop sending messages, about one token or entirely',
    unavailable: ({ registers }) => registers.whyNoSilence,
    forecast: ({ registers }, [target, about]) => registers.forecast.silence(target, about),
    run: ({ registers }, [target, about]) => registers.silence(target, about),
  }),
  command({
    number: undefined,
    name: 'Unsilence',
    of: 'registers',
    arguments: silenceArguments,
    summary: 'lift the silence of a server about a token, or all its silences',
    unavailable: ({ registers }) => registers.whyNoSilence,
    forecast: ({ registers }, [target, about]) => registers.forecast.unsilence(target, about),
    run: ({ registers }, [target, about]) => registers.unsilence(target, about),
  }),
];

import { quorumSize } from '@synod/kernel';
import { join, span, type Line } from '../../layout/line.js';
import { ledgerServers, registerNodes, servesLedger, servesRegisters, type Model } from '../../model/model.js';
import { silencesOf, stateOf, type ServerModel } from '../../model/server-model.js';
import type { CommandRow } from '../../commands.js';

/** An introduction for a new user, with one paragraph for each system. */
export function explanation(model: Model): readonly string[] {
  const lines: string[] = [];
  if (servesLedger(model)) {
    lines.push(
      `This is a bank on ${ledgerServers(model).length} servers. Each is the home of some accounts and pays from them locally. ` +
        'When funds run short, it leads a Paxos round that commits all earlier transfers in one block.',
    );
  }
  if (servesRegisters(model)) {
    lines.push(
      `These are registers on ${registerNodes(model).length} nodes. Every write and read reaches a majority of a register's replicas, ` +
        'so a read sees the latest write even if a minority is down.',
    );
  }
  return lines;
}

/** The most useful next step, in one line. */
export function nextStep(model: Model, commands: readonly CommandRow[]): Line {
  return join(span('Next  ', 'strong'), ...stepFor(model, commands));
}

function stepFor(model: Model, commands: readonly CommandRow[]): readonly (string | Line)[] {
  const { servers, set } = model;
  if (servers.length === 0 || servers.every((server) => stateOf(server) === 'starting'))
    return ['waiting for the servers …'];
  if (servers.every((server) => stateOf(server) === 'down')) {
    return ['no server is responding. ', restart(servers[0]!.id, commands) ?? 'Restart them where they were started.'];
  }
  const down = servers.filter(isDown);
  const awaited = set && !set.isDone ? down.find(({ id }) => set.live.includes(id)) : undefined;
  if (awaited)
    return [`the set may have to wait for ${awaited.id}, which is down. `, ...startAgain(awaited.id, commands)];
  if (set && !set.isDone)
    return ['the set is being played; ', key('t'), ' shows the messages, ', key('e'), ' the events'];
  const stopped = set ? set.stopped : '';
  if (down.length > 0) {
    return [stopped === '' ? whatIsLeft(model, down) : `${stopped}. `, ...startAgain(down[0]!.id, commands)];
  }
  const waits = whatWaits(model);
  const step = stepWhileAllRun(model, commands);
  return waits.length === 0 ? step : [[span('no majority. ', 'bad')], ...step];
}

function stepWhileAllRun(model: Model, commands: readonly CommandRow[]): readonly (string | Line)[] {
  const { servers, plan, set } = model;
  const stopped = set ? set.stopped : '';
  const cut = servers.filter((server) => stateOf(server) === 'disconnected' && !isLeftOut(server, set));
  if (cut.length === 1) return [`${cut[0]!.id} has no link. `, key(`: Connect ${cut[0]!.id}`), ' reconnects it'];
  // A server also loses its last link when only its peers were disconnected, and no report tells which it was.
  if (cut.length > 1) {
    const names = cut.map(({ id }) => id).join(', ');
    return [`${names} have no links. `, key(': Connect <server>'), ' reconnects one that was disconnected'];
  }
  const muted = servers.find((server) => silencesOf(server).some(({ active }) => active));
  if (muted) return [`${muted.id} has a silence. `, key(`: Unsilence ${muted.id}`), ' lifts it'];
  const iterate = commands.find(({ name }) => name === 'NextIteration');
  if (plan && iterate && !iterate.unavailable && plan.begun < plan.sets) {
    const enter = key(`${iterate.number ?? ':'} Enter`);
    if (stopped !== '') return [enter, ` resumes the set: ${stopped}`];
    return [enter, ` plays set ${plan.begun + 1} of ${plan.sets}`, ...more(model)];
  }
  if (plan && plan.begun === plan.sets) return ['all sets have been played', ...more(model)];
  if (commands.some(({ name }) => name === 'WriteToken')) {
    return [key(': Tokens'), ' lists the tokens, ', key(':'), ' runs any command, ', key('?'), ' shows every key'];
  }
  return [key(':'), ' runs a command, ', key('?'), ' shows every key'];
}

function isDown(server: ServerModel): boolean {
  return stateOf(server) === 'down';
}

/** A server that is not live in the set has no links until the next set begins. */
function isLeftOut({ id, ledger }: ServerModel, set: Model['set']): boolean {
  return set !== undefined && ledger !== undefined && !set.live.includes(id);
}

/** Describes what still works without the servers that are down. */
function whatIsLeft(model: Model, down: readonly ServerModel[]): string {
  const names = `${down.map(({ id }) => id).join(', ')} ${down.length === 1 ? 'is' : 'are'} down`;
  const waits = whatWaits(model);
  return waits.length === 0
    ? `${names}; the others continue. `
    : `${names}, no majority is left: ${waits.join(', ')}. `;
}

/** What cannot go on for lack of a majority. */
function whatWaits(model: Model): string[] {
  const isLedgerStuck = servesLedger(model) && lacksMajority(ledgerServers(model));
  return [...(isLedgerStuck ? ['transfers without funds wait'] : []), ...registerWaits(model)];
}

/** A server without links counts only if it is a majority by itself. */
function lacksMajority(all: readonly ServerModel[]): boolean {
  const running = all.filter((server) => !isDown(server));
  const linked = all.length === 1 ? running : running.filter((server) => stateOf(server) !== 'disconnected');
  return linked.length < quorumSize(all.length);
}

/** Each token and register needs a majority of its own replicas. Without a layout, all nodes count as replicas. */
function registerWaits(model: Model): string[] {
  if (!servesRegisters(model)) return [];
  const all = ['registers cannot be read or written'];
  const { layout, servers } = model;
  if (!layout) return lacksMajority(registerNodes(model)) ? all : [];
  const places = [...layout.tokens, ...layout.registers];
  const stuck = places.filter(({ replicas }) => lacksMajority(servers.filter(({ id }) => replicas.includes(id))));
  const [first] = stuck;
  if (!first) return [];
  if (stuck.length === places.length) return all;
  const name = 'id' in first ? `token ${first.id}` : first.key;
  return [stuck.length === 1 ? `${name} waits` : `${name} and ${stuck.length - 1} more wait`];
}

/** Hints at other views. */
function more({ set, rounds, servers }: Model): readonly (string | Line)[] {
  if (!set) return ['; ', key('?'), ' shows every key'];
  const waits = servers.some(({ ledger }) => (ledger?.status.pending ?? 0) > 0);
  const look = waits ? ['; ', key('g'), ' shows pending transfers'] : ['; ', key('l'), ' shows the balances'];
  return rounds.length > 0 ? [...look, ', ', key('t'), ' the last round'] : look;
}

function startAgain(server: string, commands: readonly CommandRow[]): readonly (string | Line)[] {
  return [restart(server, commands) ?? 'Restart it where it was started, or replace it.'];
}

/** Undefined if servers cannot be restarted from here. */
function restart(server: string, commands: readonly CommandRow[]): Line | undefined {
  const command = commands.find(({ name }) => name === 'RestartServer');
  if (!command || command.unavailable) return undefined;
  return join(key(`: RestartServer ${server}`), ' restarts it');
}

function key(text: string): Line {
  return [span(text, 'accent')];
}

// Multi-Paxos, for the random walk over orders. The history holds the log, as the first server to commit each block has seen it.
// Every server must commit the same blocks, and no command twice. An append is answered with a height that includes its command,
// and a `sync` with one that includes all that was answered before it began.
import assert from 'node:assert/strict';
import type { Machine, NodeId } from '@synod/kernel';
import type { Client, Model, Observe } from '../../../simulator/test/order-search/model.js';
import { showBallot } from '../../src/ballot.js';
import { multiPaxos } from '../../src/multi/definition.js';
import { MultiPaxos } from '../../src/multi/machine.js';
import type { Block } from '../../src/multi/model.js';
import type { MultiProtocol } from '../../src/multi/protocol.js';
import { showMessage } from './notation.js';

interface Committed {
  /** The ballot under which the block was first proposed. */
  readonly ballot: string;
  readonly commands: readonly string[];
}

export interface LogHistory {
  /** From the height 1 on. */
  readonly blocks: readonly Committed[];
  /** The greatest height with which a call was answered. */
  readonly answered: number;
  /** By the id of each call: its command, or for a `sync` the least height that it may return. */
  readonly calls: Readonly<Record<number, string | number>>;
}

type LogEvent =
  | { readonly kind: 'call'; readonly id: number; readonly command: MultiProtocol['command'] }
  | { readonly kind: 'commit'; readonly server: NodeId; readonly block: Block }
  | { readonly kind: 'answer'; readonly id: number; readonly height: number };

const servers = ['S1', 'S2', 'S3'];
const founders = servers.map((id) => ({ id, address: id }));

/** At each server, one client appends and another syncs, each so many times. */
export function multiModel(calls: number): Model<MultiProtocol, LogHistory, LogEvent> {
  return {
    servers,
    clients: servers.flatMap((server) => clientsAt(server, calls)),
    startsLinked: true,
    delaysOwnMessages: true,
    longestWaitMs: Infinity,
    emptyHistory: { blocks: [], answered: 0, calls: {} },
    define: (self, random) => multiPaxos({ self, founders, random, wallClock: () => 0 }, () => {}),
    observer,
    judge,
    showMessage,
    showCommand: (command) => (command.type === 'append' ? `append ${textOf(command)}` : command.type),
  };
}

function clientsAt(server: NodeId, calls: number): Client<MultiProtocol>[] {
  const tickets = Array.from({ length: calls }, (_, i) => i + 1);
  const appends = tickets.map((ticket) => {
    return { type: 'append', ticket, count: 1, hasIds: false, data: Buffer.from(`${server}-${ticket}`) } as const;
  });
  const syncs = tickets.map(() => ({ type: 'sync' }) as const);
  return [
    { server, commands: appends },
    { server, commands: syncs },
  ];
}

/** A commit is stored only with a later write, so it is read from the machine's log. A restarted server reports all again. */
function observer(server: NodeId, machine: Machine<MultiProtocol>): Observe<MultiProtocol, LogEvent> {
  assert.ok(machine instanceof MultiPaxos);
  const { log } = machine.context;
  let reported = 0;
  return (input, { complete }) => {
    const events: LogEvent[] = [];
    if (input.kind === 'invoke') events.push({ kind: 'call', id: input.id, command: input.command });
    while (reported < log.head.height) {
      reported++;
      events.push({ kind: 'commit', server, block: log.block(reported) });
    }
    for (const { id, result } of complete) {
      if (result.type === 'done') events.push({ kind: 'answer', id, height: result.height });
    }
    return events;
  };
}

function judge(history: LogHistory, event: LogEvent): LogHistory {
  switch (event.kind) {
    case 'call': {
      const due = event.command.type === 'append' ? textOf(event.command) : history.answered;
      return { ...history, calls: { ...history.calls, [event.id]: due } };
    }
    case 'commit':
      return { ...history, blocks: blocksWith(history.blocks, event.server, event.block) };
    case 'answer':
      checkAnswer(history, history.calls[event.id]!, event.height);
      return { ...history, answered: Math.max(history.answered, event.height) };
  }
}

function blocksWith(blocks: readonly Committed[], server: NodeId, block: Block): readonly Committed[] {
  const committed = { ballot: showBallot(block.ballot), commands: block.batches.map(textOf) };
  const known = blocks[block.height - 1];
  if (known) {
    const isSame = JSON.stringify(known) === JSON.stringify(committed);
    if (!isSame) throw new Error(`${server} commits a second block at height ${block.height}`);
    return blocks;
  }
  const longer = [...blocks, committed];
  const commands = longer.flatMap((each) => each.commands);
  if (new Set(commands).size < commands.length) throw new Error(`block ${block.height} repeats a command`);
  return longer;
}

function checkAnswer({ blocks }: LogHistory, due: string | number, height: number): void {
  if (typeof due === 'number') {
    if (height < due) throw new Error(`a sync returns the height ${height} after ${due} was answered`);
  } else if (!blocks.slice(0, height).some(({ commands }) => commands.includes(due))) {
    throw new Error(`${due} is answered with the height ${height}, but the log up to there lacks it`);
  }
}

function textOf({ data }: { readonly data: Uint8Array }): string {
  return Buffer.from(data).toString();
}

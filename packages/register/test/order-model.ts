// The registers, for the search over orders: all servers hold one key. Linearizability is checked with the tags as a witness,
// which needs far fewer states than a list of all calls would. If each value has a tag of its own, and no call has a lower tag
// than one that ended before it began (nor a write the same tag), then the order of the tags is a linearization.
// relations.ts has further checks.
import assert from 'node:assert/strict';
import type { NodeId } from '@synod/kernel';
import type { Client, DiskAge, Model, Observe } from '../../simulator/test/order-search/model.js';
import type { registerMachine } from '../src/machine.js';
import { newIncarnation } from '../src/membership/incarnation.js';
import type { RegisterMessage } from '../src/messages.js';
import type { RegisterCommand, RegisterProtocol, RegisterResult } from '../src/protocol.js';
import { isLaterTag, tagOf, type Tag } from '../src/timestamp.js';
import { holdingsAfter, noHoldings, type Fact, type Holdings } from './relations.js';

/** A value, with the tag under which it was written or read. */
interface Version {
  readonly value: string;
  readonly tag: Tag | undefined;
}

interface OpenCall {
  readonly id: number;
  /** Undefined for a read. */
  readonly written: string | undefined;
  /** The latest version that a client had seen when the call began. */
  readonly floor: Version;
}

export interface RegisterHistory extends Calls {
  readonly holdings: Holdings;
}

interface Calls {
  /** All versions that clients have seen, in the order of their tags. */
  readonly versions: readonly Version[];
  /** In the order of their ids. A write with an unknown outcome stays open. */
  readonly open: readonly OpenCall[];
}

type CallEvent =
  | { readonly kind: 'call'; readonly id: number; readonly command: RegisterCommand }
  | { readonly kind: 'answer'; readonly id: number; readonly result: RegisterResult; readonly isOnNewDisk: boolean };

export type RegisterModel = Model<RegisterProtocol, RegisterHistory, CallEvent | Fact>;

const key = 'k';
const unwritten = 'nothing';
/** The value that a delete writes. Unlike the others, it may have several tags. */
const deleted = 'deleted';
/** A replacement draws its identity from this, so that `replace` can name it. */
const newDiskRandom = () => 0.25;

/** A client with commands such as `read`, `delete` and `write a`. No two writes may have the same value. */
export function clientAt(server: NodeId, ...lines: string[]): Client<RegisterProtocol> {
  const commands = lines.map((line): RegisterCommand => {
    const [type, value = ''] = line.split(' ');
    return type === 'read' || type === 'delete' ? { type, key } : { type: 'write', key, value: Buffer.from(value) };
  });
  return { server, commands };
}

/** A client, named `replace`, that gives the place of `node` to its new disk. */
export function operatorAt(server: NodeId, node: NodeId): Client<RegisterProtocol> {
  const command = { type: 'replace', node, disk: newIncarnation(newDiskRandom), address: `${node}:1` } as const;
  return { server, name: 'replace', commands: [command] };
}

/**
 * A server without links asks all replicas at once, so any majority may answer without a timer. A new disk waits for the
 * operator if there is one, and otherwise claims its place itself.
 */
export function registerModel(
  define: typeof registerMachine,
  writer: NodeId,
  clients: readonly Client<RegisterProtocol>[],
  servers = ['S1', 'S2', 'S3'],
): RegisterModel {
  const replicaSet = { writer, replicas: servers };
  const hasOperator = clients.some(({ name }) => name === 'replace');
  return {
    servers,
    clients,
    startsLinked: false,
    delaysOwnMessages: false,
    longestWaitMs: Infinity,
    emptyHistory: { versions: [{ value: unwritten, tag: undefined }], open: [], holdings: noHoldings(servers) },
    define(self, drawn, disk) {
      const replacement = hasOperator && disk !== 'first';
      const random = hasOperator && disk === 'empty' ? newDiskRandom : drawn;
      const sets = { replicaSetOf: () => replicaSet, replicaSets: [replicaSet] };
      return define({ self, members: servers, ...sets, random, replacement });
    },
    observer: (server, _, disk) => observer(server, disk),
    judge,
    showMessage,
    showCommand: (command) => (command.type === 'write' ? `write ${textOf(command.value)}` : command.type),
  };
}

function observer(server: NodeId, disk: DiskAge): Observe<RegisterProtocol, CallEvent | Fact> {
  const atStart: Fact[] = disk === 'empty' ? [{ kind: 'new disk', server }] : [];
  /** The operator's call is no operation on the register. */
  let operatorsCall: number | undefined;
  return (input, { persist, complete }) => {
    const events: (CallEvent | Fact)[] = atStart.splice(0);
    if (input.kind === 'invoke' && input.command.type === 'replace') operatorsCall = input.id;
    else if (input.kind === 'invoke') events.push({ kind: 'call', id: input.id, command: input.command });
    for (const { value } of persist) {
      if (value?.kind === 'cell') events.push({ kind: 'stored', server, tag: tagOf(value) });
      if (value?.kind === 'node') events.push({ kind: 'standing', server, standing: value.standing });
    }
    for (const { id, result } of complete) {
      if (id === operatorsCall) continue;
      events.push({ kind: 'answer', id, result, isOnNewDisk: disk !== 'first' });
      if ('tag' in result) events.push({ kind: 'answered', tag: result.tag });
    }
    return events;
  };
}

function judge(history: RegisterHistory, event: CallEvent | Fact): RegisterHistory {
  if (event.kind === 'call' || event.kind === 'answer') return { ...history, ...callsAfter(history, event) };
  return { ...history, holdings: holdingsAfter(history.holdings, event) };
}

function callsAfter(history: Calls, event: CallEvent): Calls {
  const { versions, open } = history;
  if (event.kind === 'call') {
    const { id, command } = event;
    const written = command.type === 'write' ? textOf(command.value) : command.type === 'delete' ? deleted : undefined;
    const call = { id, written, floor: versions.at(-1)! };
    return { versions, open: [...open, call].sort((a, b) => a.id - b.id) };
  }
  const { id, result } = event;
  const call = open.find((each) => each.id === id)!;
  const stillOpen = open.filter((each) => each !== call);
  if (result.type === 'written') {
    if (!isLaterTag(result.tag, call.floor.tag))
      throw new Error(`${call.written} is ordered before ${call.floor.value}`);
    return { versions: versionsWith(history, { value: call.written!, tag: result.tag }), open: stillOpen };
  }
  if (result.type === 'value') {
    const value = result.tag && !result.value ? deleted : textOf(result.value);
    if (isLaterTag(call.floor.tag, result.tag)) throw new Error(`a read returns ${value} after ${call.floor.value}`);
    return { versions: versionsWith(history, { value, tag: result.tag }), open: stillOpen };
  }
  assert.ok(result.type === 'error', 'a call is answered with a value, a tag or an error');
  // A new disk refuses a call that has waited too long for its refill.
  const isRefusedByNewDisk = event.isOnNewDisk && result.error.code === 'not_ready' && result.error.definite;
  assert.ok(result.error.code === 'no_quorum' || isRefusedByNewDisk, 'a call fails only for lack of a quorum');
  if (!result.error.definite) return history;
  const wasRead = call.written !== deleted && versions.some(({ value }) => value === call.written);
  if (wasRead) throw new Error('a write that was read has failed');
  return { versions, open: stillOpen };
}

/** Notes that a client has seen a version, which must be a known one or belong to an open write. */
function versionsWith({ versions, open }: Calls, seen: Version): readonly Version[] {
  const { value, tag } = seen;
  const namesake = versions.find((known) => !isLaterTag(known.tag, tag) && !isLaterTag(tag, known.tag));
  if (namesake?.value === value) return versions;
  if (namesake) throw new Error(`${value} has the same tag as ${namesake.value}`);
  if (value !== deleted && versions.some((known) => known.value === value)) throw new Error(`${value} has two tags`);
  const writes = open.filter(({ written }) => written === value);
  if (writes.length === 0) throw new Error(`a read returns ${value}, which no write may have stored`);
  if (!writes.some(({ floor }) => isLaterTag(tag, floor.tag)))
    throw new Error(`${value} is ordered before an earlier value`);
  return [...versions, seen].sort((a, b) => (isLaterTag(a.tag, b.tag) ? 1 : -1));
}

function showMessage(message: RegisterMessage): string {
  if (!('items' in message)) return message.type;
  const hasValues = message.type === 'value' || message.type === 'write';
  const items = hasValues
    ? message.items.map(({ number, cell }) => `#${number} (${textOf(cell?.value)})`)
    : message.items.map(({ number }) => `#${number}`);
  return `${message.type} ${items.join(', ')}`;
}

function textOf(value: Uint8Array | undefined): string {
  return value ? Buffer.from(value).toString() : unwritten;
}

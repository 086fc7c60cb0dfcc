import { pastTheEnd } from '../src/membership/recovery.js';
import { invariant } from '@synod/kernel';
import type { Cell, KeyedCell } from '../src/replica/cell.js';
import { initialConfigId, type ConfigId, type Replacement } from '../src/membership/configuration.js';
import type { Incarnation } from '../src/membership/incarnation.js';
import type { Item, Peer, RegisterMessage, RequestId, ValueItem } from '../src/messages.js';
import type { RegisterRecord } from '../src/replica/records.js';
import { nameInKey } from '../src/replica/records.js';
import { incarnationOf } from './lone-node.js';

/**
 * The compact text in which scenarios write messages and records. Incarnations are `i1`, `i2`; a request is `i1#7`; a
 * cell is `(3, S1, i1)=x`, with `deleted` instead of `=x` for a tombstone; the mark of a configuration in which `i9` and
 * `i4` replaced disks is `@i13`, their sum, and that of none is left out. What a message says of several registers stands
 * one after the other: `read i1#7 a + #8 b`. A read phase that needs no values is `timestamp i1#7 a`.
 */
export function showMessage(message: RegisterMessage): string {
  switch (message.type) {
    case 'read':
      return `${message.timestampOnly ? 'timestamp' : 'read'} ${showList(message)}`;
    case 'ack':
      return `ack ${showList(message)}`;
    case 'value':
    case 'write':
      return `${message.type} ${showList<ValueItem>(message, ({ cell }) => ` ${showCell(cell)}`)}`;
    case 'introduce':
      return `introduce ${showIncarnation(message.identity)}${message.replaces ? ` replaces ${showIncarnation(message.replaces)}` : ''}`;
    case 'acquainted':
      return `acquainted ${showIncarnation(message.identity)}`;
    case 'copy':
      return `copy ${showQuestion(message)} from ${message.from === pastTheEnd ? 'end' : message.from} ${message.members.join(' ')}`;
    case 'page': {
      const { request, incarnation, identity, peers, next, cells } = message;
      const known = peers.map((peer) => ` ${peer.node}=${showIncarnation(peer.identity)}`).join('');
      const head = `page ${showRequest(request)} ${showIncarnation(incarnation)} disk ${showIncarnation(identity)}${known}`;
      return `${head} next ${next ?? 'none'}${cells.map(({ key, cell }) => ` ${key} ${showCell(cell)}`).join('')}`;
    }
    case 'configuration':
      return ['configuration', ...message.replacements.map(showReplacement)].join(' ');
  }
}

export function parseMessage(line: string): RegisterMessage {
  const words = new Words(line);
  const type = words.take(/^\w+/)[0] as RegisterMessage['type'] | 'timestamp';
  switch (type) {
    case 'read':
    case 'timestamp':
      return { type: 'read', timestampOnly: type === 'timestamp', ...words.questions(() => ({})) };
    case 'ack':
      return { type, ...words.list(() => ({})) };
    case 'value':
      return { type, ...words.list(() => ({ cell: words.cell() })) };
    case 'write':
      return { type, ...words.questions(() => ({ cell: words.cell()! })) };
    case 'introduce':
      return {
        type,
        identity: words.incarnationOf(),
        replaces: words.has('replaces') ? words.incarnationOf() : undefined,
      };
    case 'acquainted':
      return { type, identity: words.incarnationOf(), sender: words.has('from') ? words.incarnationOf() : undefined };
    case 'copy':
      return { type, ...words.question(), from: Number(words.take(/^from (\d+)/)[1]), members: words.rest() };
    case 'page': {
      const [request, incarnation] = [words.request(), words.incarnationOf()];
      invariant(words.has('disk'), 'a page names its disk');
      const identity = words.incarnationOf();
      const peers = words.peers();
      const next = words.take(/^next (\S+)/)[1]!;
      return {
        type,
        request,
        incarnation,
        identity,
        peers,
        next: next === 'none' ? undefined : Number(next),
        cells: words.cells(),
      };
    }
    case 'configuration':
      return {
        type,
        sender: words.has('from') ? words.incarnationOf() : undefined,
        replacements: words.replacements(),
      };
  }
}

export function showRecord(key: string, record: RegisterRecord | undefined): string {
  const name = nameInKey(key);
  switch (record?.kind) {
    case undefined:
      return `remove ${name}`;
    case 'node':
      return `persist life ${showIncarnation(record.incarnation)} disk ${showIncarnation(record.identity)}${record.standing === 'member' ? '' : ` ${record.standing}`}`;
    case 'peer':
      return `persist ${key.includes('/superseded/') ? 'superseded' : `peer ${name}`} ${showIncarnation(record.identity)}`;
    case 'healed':
      return 'persist healed';
    case 'known':
      return `persist known to ${name}`;
    case 'set':
      return `persist set ${name} writer ${record.writer} replicas ${record.replicas.join(' ')}`;
    case 'replacement':
      return `persist ${showReplacement({ node: name, ...record })}`;
    case 'cell':
      return `persist ${name} ${showCell(record)}`;
  }
}

export function bytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}

export function text(value: Uint8Array | undefined): string {
  return value ? Buffer.from(value).toString('latin1') : 'nothing';
}

export function showReplacement({ node, version, disk, address, done, isClaim }: Replacement): string {
  const place = isClaim ? 'claimed' : `at ${address}`;
  return `${node} v${version} ${showIncarnation(disk)} ${place}${done ? ' done' : ''}`;
}

function showQuestion(question: { readonly request: RequestId; readonly mark: ConfigId }): string {
  return `${showRequest(question.request)}${showConfigId(question)}`;
}

function showConfigId({ mark }: { readonly mark: ConfigId }): string {
  return mark === initialConfigId ? '' : ` @${showIncarnation(mark)}`;
}

/** The mark stands behind the number of the first. */
function showList<I extends Item>(
  message: { readonly incarnation: Incarnation; readonly mark?: ConfigId; readonly items: readonly I[] },
  showCellOf: (item: I) => string = () => '',
): string {
  const { incarnation, mark = initialConfigId, items } = message;
  const [first, ...others] = items.map((item) => [`#${item.number}`, `${item.key}${showCellOf(item)}`]);
  const [number, rest] = first!;
  const head = `${showIncarnation(incarnation)}${number}${showConfigId({ mark })} ${rest}`;
  return [head, ...others.map((words) => words.join(' '))].join(' + ');
}

function showRequest({ incarnation, number }: RequestId): string {
  return `${showIncarnation(incarnation)}#${number}`;
}

function showIncarnation(incarnation: string): string {
  return `i${parseInt(incarnation.slice(8), 16)}`;
}

function showCell(cell: Cell | undefined): string {
  if (!cell) return 'none';
  const { counter, writer, incarnation, value } = cell;
  return `(${counter}, ${writer}, ${showIncarnation(incarnation)})${value ? `=${text(value)}` : ' deleted'}`;
}

/** The words of a line, read one by one. */
class Words {
  #rest: string;

  constructor(line: string) {
    this.#rest = line;
  }

  take(pattern: RegExp): RegExpExecArray {
    const match = pattern.exec(this.#rest);
    invariant(match, `"${this.#rest}" begins with ${pattern}`);
    this.#rest = this.#rest.slice(match[0].length).trimStart();
    return match;
  }

  word(): string {
    return this.take(/^\S+/)[0];
  }

  has(word: string): boolean {
    if (!this.#rest.startsWith(word)) return false;
    this.word();
    return true;
  }

  incarnationOf(): string {
    return incarnationOf(Number(this.take(/^i(\d+)/)[1]));
  }

  request(): RequestId {
    return { incarnation: this.incarnationOf(), number: this.number() };
  }

  number(): number {
    return Number(this.take(/^#(\d+)/)[1]);
  }

  question(): { readonly request: RequestId; readonly mark: ConfigId } {
    const request = this.request();
    if (!this.#rest.startsWith('@')) return { request, mark: initialConfigId };
    this.take(/^@/);
    return { request, mark: this.incarnationOf() };
  }

  /** `S2=i2 S3=i7`: the disks of nodes. */
  peers(): Peer[] {
    const peers: Peer[] = [];
    for (let match; (match = /^(\w+)=i(\d+) ?/.exec(this.#rest)); this.#rest = this.#rest.slice(match[0].length)) {
      peers.push({ node: match[1]!, identity: incarnationOf(Number(match[2])) });
    }
    return peers;
  }

  /** `tail` reads the part of an item after its key. */
  list<T extends object>(tail: () => T): { readonly incarnation: Incarnation; readonly items: (Item & T)[] } {
    const { mark, ...list } = this.questions(tail);
    invariant(mark === initialConfigId, 'a reply has no mark');
    return list;
  }

  /** All with the mark of the first. */
  questions<T extends object>(
    tail: () => T,
  ): {
    readonly incarnation: Incarnation;
    readonly mark: ConfigId;
    readonly items: (Item & T)[];
  } {
    const { request, mark } = this.question();
    const items = [{ number: request.number, key: this.word(), ...tail() }];
    while (this.has('+')) items.push({ number: this.number(), key: this.word(), ...tail() });
    return { incarnation: request.incarnation, mark, items };
  }

  replacements(): Replacement[] {
    const replacements: Replacement[] = [];
    while (this.#rest !== '') {
      const node = this.word();
      const version = Number(this.take(/^v(\d+)/)[1]);
      const disk = this.incarnationOf();
      const place = this.has('claimed') ? { address: node, isClaim: true } : { address: this.take(/^at (\S+)/)[1]! };
      replacements.push({ node, version, disk, ...place, done: this.has('done') });
    }
    return replacements;
  }

  cell(): Cell | undefined {
    if (this.has('none')) return undefined;
    const [, counter, writer, number] = this.take(/^\((\d+), (\w+), i(\d+)\)/);
    const stamp = { counter: Number(counter), writer: writer!, incarnation: incarnationOf(Number(number)) };
    return this.has('deleted') ? { ...stamp, value: undefined } : { ...stamp, value: bytes(this.take(/^=(\S*)/)[1]!) };
  }

  cells(): KeyedCell[] {
    const cells: KeyedCell[] = [];
    while (this.#rest !== '') cells.push({ key: this.word(), cell: this.cell()! });
    return cells;
  }

  rest(): string[] {
    return this.#rest.split(' ');
  }
}

// Sends the same requests to etcd and to Synod, and throws at the first difference. Whatever is masked or avoided here
// is listed in docs/reference/etcd.md or docs/reference/etcd.md.
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { inspect } from 'node:util';
import { ForeignClient, type Message } from './foreign-client.js';
import { bytes } from './random-requests.js';

interface KeyValue {
  key: string;
  mod_revision: string;
}
interface WatchResponse extends Message {
  watch_id: string;
  created: boolean;
  canceled: boolean;
  fragment: boolean;
  compact_revision: string;
  cancel_reason: string;
  events: { type: number; kv: KeyValue; prev_kv: KeyValue | null }[];
}

const timeoutMs = 60_000;
/** A key that is written only to learn that all earlier events have arrived, and the ids of its watchers. */
const marker = { key: bytes('marker'), live: '1000', past: '1001', brief: '1002' };

/** Makes bytes readable, and hides the numbers that name a cluster, a member or a term, but not whether they are set. */
function plain<T>(message: T): T {
  const convert = (value: unknown, field?: string): unknown => {
    if (field === 'cluster_id' || field === 'member_id' || field === 'raft_term') return value === '0' ? value : 'set';
    if (typeof value !== 'object' || value === null) return value;
    if (Buffer.isBuffer(value)) return value.toString('latin1');
    if (Array.isArray(value)) return value.map((each) => convert(each));
    return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, convert(each, name)]));
  };
  return convert(message) as T;
}

/** One server's end of the comparison, with one watch stream at a time. */
class Side {
  readonly client: ForeignClient;
  /** The responses that have not been compared. Fragments are joined. */
  responses: WatchResponse[] = [];
  fragments = 0;
  #stream: ReturnType<ForeignClient['stream']> | undefined;
  readonly #arrived = new EventEmitter();

  constructor(endpoint: string) {
    this.client = new ForeignClient(endpoint);
  }

  openStream(): void {
    this.#stream?.cancel();
    this.responses = [];
    const stream = (this.#stream = this.client.stream('Watch.Watch'));
    let head: WatchResponse['events'] = [];
    stream.on('error', () => {}); // a missing response fails the comparison
    stream.on('data', (message: WatchResponse) => {
      if (stream !== this.#stream) return;
      const response = plain(message);
      head = response.events = [...head, ...response.events];
      if (response.fragment) {
        this.fragments++;
        return;
      }
      head = [];
      this.responses.push(response);
      this.#arrived.emit('response');
    });
  }

  send(request: Message): void {
    this.#stream!.write(request);
  }

  async until(isWanted: (response: WatchResponse) => boolean): Promise<WatchResponse> {
    const signal = AbortSignal.timeout(timeoutMs);
    while (!this.responses.some(isWanted)) await once(this.#arrived, 'response', { signal });
    return this.responses.find(isWanted)!;
  }
}

export class Comparison {
  /** What the servers have agreed on: the texts of errors, and kinds of responses. */
  readonly reached = new Set<string>();
  readonly counts = { requests: 0, events: 0 };
  readonly etcd: Side;
  readonly synod: Side;
  revision = 1;
  compacted = 0;
  readonly #sides: readonly Side[];
  /** The revisions of each second marker. Only one watcher is known to have got it. */
  readonly #unawaited = new Set<string>();
  readonly #recent: unknown[] = [];

  constructor(etcd: string, synod: string) {
    this.#sides = [(this.etcd = new Side(etcd)), (this.synod = new Side(synod))];
  }

  /** `mask` removes from a response what may differ. */
  async call(method: string, request: Message, mask: (response: Message) => void = () => {}): Promise<Message> {
    // Whether events are sent before a compaction would be a race.
    if (method === 'KV.Compact') await this.settle();
    this.#note(method, request);
    const responses = await Promise.all(
      this.#sides.map(async ({ client }) => plain(await client.call(method, request))),
    );
    for (const response of responses) if (!response.error) mask(response);
    const [expected, actual] = responses as [Message, Message];
    this.#compare(actual, expected);
    const { error, header } = expected;
    this.reached.add(error ? error.details : method);
    this.revision = Math.max(this.revision, Number(header?.revision ?? 0));
    if (method === 'KV.Compact' && !error) this.compacted = Number(request.revision);
    return expected;
  }

  /** The highest start revision that the current stream has asked for. */
  latestStart = 0;
  /** Whether it has asked for a compacted one. */
  hasCompactedStart = false;

  /** Begins a new watch stream. */
  async openStream(): Promise<void> {
    for (const side of this.#sides) side.openStream();
    this.latestStart = 0;
    this.hasCompactedStart = false;
    await this.#control({ create_request: { key: marker.key, watch_id: marker.live } });
  }

  async watch(request: Message): Promise<void> {
    const start = Number(request.start_revision ?? 0);
    this.latestStart = Math.max(this.latestStart, start);
    this.hasCompactedStart ||= start !== 0 && start < this.compacted;
    if (start === 0 || start > this.revision) return this.#control({ create_request: request });
    // etcd serves all watchers of the past together, every 100 ms. Nothing is written until it has served this one.
    await this.settle();
    await this.#control({ create_request: request });
    await this.#control({ create_request: { key: marker.key, watch_id: marker.past, start_revision: this.revision } });
    await this.#until(({ watch_id, events }) => watch_id === marker.past && events.length > 0);
    await this.cancel(marker.past);
  }

  async cancel(watch_id: string): Promise<void> {
    await this.settle();
    await this.#control({ cancel_request: { watch_id } });
  }

  async progress(): Promise<void> {
    await this.settle();
    await this.#control({ progress_request: {} });
  }

  /** Waits for all events so far, and compares the responses of each watcher. Their order across watchers is free. */
  async settle(): Promise<void> {
    await this.#mark();
    await this.#mark();
    this.#unawaited.add(String(this.revision));
    const isUnawaited = ({ events }: WatchResponse): boolean =>
      events.length === 1 && this.#unawaited.has(events[0]!.kv.mod_revision);
    const [expected, actual] = this.#sides.map((side) => {
      const due = side.responses.splice(0).filter((response) => !isPeriodic(response) && !isUnawaited(response));
      return due.sort((a, b) => sourceOf(a).localeCompare(sourceOf(b)));
    }) as [WatchResponse[], WatchResponse[]];
    for (let i = 0; i < Math.max(expected.length, actual.length); i++) this.#compare(actual[i], expected[i]);
    for (const response of expected) {
      for (const kind of kindsOf(response)) this.reached.add(kind);
      this.counts.events += response.events.filter(({ kv }) => kv.key !== 'marker').length;
    }
  }

  close(): void {
    for (const { client } of this.#sides) client.close();
  }

  async #mark(): Promise<void> {
    const { header } = await this.call('KV.Put', { key: marker.key });
    await this.#until(
      ({ watch_id, events }) => watch_id === marker.live && events.at(-1)?.kv.mod_revision === header!.revision,
    );
  }

  /** Sends a request on the stream. It may have no response, so two that always have one follow it. */
  async #control(request: Message): Promise<void> {
    this.#note('Watch.Watch', request);
    await Promise.all(
      this.#sides.map(async (side) => {
        side.send(request);
        side.send({ create_request: { key: marker.key, watch_id: marker.brief } });
        side.send({ cancel_request: { watch_id: marker.brief } });
        await side.until(({ watch_id, canceled }) => watch_id === marker.brief && canceled);
        side.responses = side.responses.filter(({ watch_id }) => watch_id !== marker.brief);
      }),
    );
  }

  async #until(isWanted: (response: WatchResponse) => boolean): Promise<void> {
    await Promise.all(this.#sides.map((side) => side.until(isWanted)));
  }

  #note(method: string, request: Message): void {
    const { key, watch_id } = (request.create_request ?? request.cancel_request ?? request) as Message;
    if (key === marker.key || watch_id === marker.past) return;
    this.counts.requests++;
    this.#recent.push([`at ${this.revision}`, method, request]);
    if (this.#recent.length > 5) this.#recent.shift();
  }

  #compare(actual: unknown, expected: unknown): void {
    try {
      assert.deepEqual(actual, expected);
    } catch {
      const show = (value: unknown): string =>
        inspect(value, { depth: null, breakLength: Infinity, compact: true, maxArrayLength: 12, maxStringLength: 60 });
      const requests = plain(this.#recent).map(show).join('\n');
      throw new Error(
        `compacted at ${this.compacted}, after\n${requests}\netcd:  ${show(expected)}\nSynod: ${show(actual)}`,
      );
    }
  }
}

/** Refusals and progress replies have the id -1, and so may a watcher, whose events they can overtake. */
function sourceOf({ watch_id, events }: WatchResponse): string {
  return watch_id === '-1' && events.length === 0 ? 'stream' : watch_id;
}

/** Synod sends these every 5 seconds, and etcd every 10 minutes. */
function isPeriodic({ watch_id, created, canceled, events }: WatchResponse): boolean {
  return watch_id !== '-1' && !created && !canceled && events.length === 0;
}

function kindsOf({ created, canceled, cancel_reason, compact_revision, events }: WatchResponse): string[] {
  if (canceled) return [cancel_reason || (compact_revision === '0' ? 'watch cancelled' : 'watch compacted')];
  if (events.length === 0) return [created ? 'watch created' : 'watch progress'];
  return events.map(({ type, prev_kv }) => `${type ? 'delete' : 'put'} event${prev_kv ? ' with prev_kv' : ''}`);
}

import type { NodeId, Time } from '@synod/kernel';
import { slowChunkMs, slowestTransferMs, transferMs } from '@synod/kernel/internal/slow-link-figures';
import type { Context } from './context.js';
import { sizeOf, type Block, type Manifest } from './model.js';
import { notForElection, type Body, type Message } from './protocol.js';
import type { Draft } from './snapshots.js';

/** The most times that a chunk is asked for before the download is given up. */
const pullAttempts = 8;
/**
 * A page, which is the answer to one `fetch`, is not cut off for its size before it holds this many blocks. It holds
 * fewer if the log ends first. The leader commits one block in each round trip, and a server that is behind fetches one
 * page in each. With one block in a page, that server would stay behind for as long as the load lasts.
 */
const leastPageBlocks = 4;

interface Request {
  readonly to: NodeId;
  /** When the request was sent. */
  readonly at: Time;
  /** When the timeout for its answer begins. That is later than `at` if the answer takes time to cross the link. */
  waitsFrom: Time;
}

interface Download {
  readonly from: NodeId;
  /** The disk of that peer. Each disk numbers its own snapshots, so the manifest's id means nothing to another one. */
  readonly disk: string;
  /** The disk that has sent the latest message under that peer's id. */
  latestDisk: string;
  readonly manifest: Manifest;
  readonly draft: Draft;
  /** How often the present chunk has been asked for again. */
  attempts: number;
  /** Whether a chunk was asked for again although it was only slow. */
  isLinkSlow: boolean;
}

/**
 * Fetches committed blocks from any peer that is ahead, or its snapshot if the blocks are deleted, and serves the same
 * to others. One request is in flight, and the next is sent once the answer is durable, which bounds the memory.
 */
export class CatchUp {
  readonly #context: Context;
  #request: Request | undefined;
  #download: Download | undefined;
  /**
   * This server's committed height when it last asked for blocks, and since when it has been asking at that height.
   * `tick` uses this to notice that fetching makes no progress.
   */
  #behind: { readonly height: number; readonly at: Time } | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Asks a peer for what it has beyond the head, unless a request is in flight. */
  from(peer: NodeId): void {
    const { log, peers } = this.#context;
    if (this.#request || (peers.get(peer)?.height ?? 0) <= log.head.height) return;
    if (this.#behind?.height !== log.head.height) this.#behind = { height: log.head.height, at: this.#context.now };
    this.#ask(peer, { type: 'fetch', from: log.head.height + 1 });
  }

  /**
   * Notes which disk runs under a peer's id. Call this for every message, even from a disk that is not admitted. One such
   * message does not end a download, because the source may still be running too.
   *
   * @internal
   */
  heardFrom(peer: NodeId, disk: string): void {
    if (this.#download?.from === peer) this.#download.latestDisk = disk;
  }

  receive(from: NodeId, message: Message<'fetch' | 'blocks' | 'offer' | 'pull' | 'chunk'>): void {
    const { disk } = message.sender;
    // The source was replaced, and its snapshot is gone. Without this, the download would first use up its attempts.
    if (this.#download?.from === from && this.#download.disk !== disk) this.#end();
    switch (message.type) {
      case 'fetch':
        return this.#serveBlocks(from, message.from);
      case 'pull':
        return this.#serveChunk(from, message);
      case 'blocks':
        return this.#takeBlocks(from, message.blocks);
      case 'offer':
        return this.#takeOffer(from, disk, message.manifest);
      case 'chunk':
        return this.#takeChunk(from, message);
    }
  }

  linkDown(peer: NodeId): void {
    if (this.#request?.to === peer && !this.#download) this.#request = undefined;
  }

  /**
   * Extends the timeout of the pending request while a long message from the asked peer is arriving. That may be the
   * answer, and the size of a page of blocks is not known in advance.
   */
  arriving(peer: NodeId): void {
    const { now, timeoutMs, peers, tuning } = this.#context;
    const request = this.#request;
    if (request?.to !== peer) return;
    // Allow for one full block that was queued on the link before the answer. If the peer has completed other messages
    // after even that time, the request was probably lost, so let it time out.
    const overtakenAt = request.at + timeoutMs + transferMs(tuning.blockBytes);
    if ((peers.get(peer)?.heardAt ?? -Infinity) > overtakenAt) return;
    const download = this.#download;
    if (download && download.attempts > 0) this.#allowForSlowLink(download);
    else request.waitsFrom = Math.max(request.waitsFrom, now);
  }

  /**
   * Handles a late answer: asks for a snapshot's chunk again, or gives the request up. In the latter case, the next
   * message from a peer that is ahead starts a new request.
   */
  tick(): void {
    const { now, timeoutMs, log, linked } = this.#context;
    if (
      !this.#download &&
      !this.#isAnswerInTransit &&
      this.#behind?.height === log.head.height &&
      now - this.#behind.at > 2 * timeoutMs
    ) {
      // Fetching has made no progress for two timeouts, so the peer that is ahead may not be receiving the requests.
      // Probe all peers: the heights in their answers show who else has the blocks.
      this.#behind = this.#request = undefined;
      this.#context.send(linked, { type: 'probe', at: notForElection });
    }
    if (!this.#request || now - this.#request.waitsFrom < timeoutMs) return;
    const download = this.#download;
    if (!download || this.#hasBetterSource(download)) return this.#end();
    download.attempts++;
    if (download.attempts < pullAttempts) this.#pull(download);
    else this.#end();
  }

  get #isAnswerInTransit(): boolean {
    const { now, timeoutMs } = this.#context;
    const request = this.#request;
    return request !== undefined && request.waitsFrom > request.at && now - request.waitsFrom < timeoutMs;
  }

  /**
   * Whether the link to the snapshot's source is down or leads to another disk, while a connected peer is also ahead of
   * this server. Without such a peer it is better to wait for the source, and keep the chunks received so far.
   */
  #hasBetterSource({ from, disk, latestDisk }: Download): boolean {
    const { log, linked, peers } = this.#context;
    // A peer is forgotten when its link goes down. If the source is still known, it may be running beside the other
    // disk, and be silent only because a chunk is slow.
    const isDisplaced = latestDisk !== disk && !peers.has(from);
    if (linked.has(from) && !isDisplaced) return false;
    return [...linked].some((peer) => (peers.get(peer)?.height ?? 0) > log.head.height);
  }

  #serveBlocks(to: NodeId, from: number): void {
    const { log, snapshots, tuning } = this.#context;
    if (from < snapshots.first) return this.#offer(to);
    const blocks: Block[] = [];
    let bytes = 0;
    for (let height = from; height <= log.head.height; height++) {
      const isPageFull = blocks.length >= leastPageBlocks && bytes >= tuning.blockBytes;
      if (isPageFull) break;
      const block = log.block(height);
      blocks.push(block);
      bytes += sizeOf(block);
    }
    this.#allowForTransit(to, bytes);
    this.#context.send(to, { type: 'blocks', blocks });
  }

  #serveChunk(to: NodeId, { id, index }: Body<'pull'>): void {
    const { snapshots, options } = this.#context;
    if (options.hasDiverged?.()) return;
    const data = snapshots.chunk(id, index);
    if (!data) return this.#offer(to);
    const arrivesAt = this.#allowForTransit(to, data.length);
    snapshots.lease(id, arrivesAt);
    this.#context.send(to, { type: 'chunk', id, index, data });
  }

  /**
   * Notes that an answer of this size leaves for a peer, and returns the latest time of its arrival. The peer may be
   * silent until then. If what it needs next were deleted meanwhile, it would start again from a newer snapshot, and on a
   * slow link never finish.
   */
  #allowForTransit(to: NodeId, bytes: number): Time {
    const { now, peers } = this.#context;
    const peer = peers.get(to)!;
    // Each of the peer's attempts may add a copy of the answer to the link.
    const arrivesAt = now + pullAttempts * slowestTransferMs(bytes);
    // A small answer waits behind the earlier ones.
    peer.fetchesUntil = Math.max(arrivesAt, peer.fetchesUntil ?? arrivesAt);
    return peer.fetchesUntil;
  }

  #offer(to: NodeId): void {
    const { snapshots, peers, options } = this.#context;
    const manifest = snapshots.current;
    // A server whose state has diverged must not spread it. With no snapshot to offer, stay silent: the peer times out,
    // and can ask another server.
    if (!manifest || options.hasDiverged?.()) return;
    snapshots.lease(manifest.id);
    peers.get(to)!.offered = manifest.head.height;
    this.#context.send(to, { type: 'offer', manifest });
  }

  #takeBlocks(from: NodeId, blocks: readonly Block[]): void {
    const { log } = this.#context;
    const before = log.head;
    for (const block of blocks) if (block.height === log.head.height + 1) log.commit(block);
    this.#context.identity.hasFetched ||= log.head !== before;
    // A repeated answer must not start a second chain of requests.
    const isAnswer = log.head !== before || blocks.length === 0;
    if (isAnswer && this.#request?.to === from && !this.#download) this.#request = undefined;
  }

  #takeOffer(from: NodeId, disk: string, manifest: Manifest): void {
    if (this.#request?.to !== from || manifest.id <= (this.#download?.manifest.id ?? 0)) return;
    this.#end();
    if (manifest.head.height <= this.#context.log.head.height) return;
    const draft = this.#context.snapshots.begin();
    this.#download = { from, disk, latestDisk: disk, manifest, draft, attempts: 0, isLinkSlow: false };
    this.#pull(this.#download);
  }

  #takeChunk(from: NodeId, { id, index, data }: Body<'chunk'>): void {
    const download = this.#download;
    if (download?.from !== from || id !== download.manifest.id) return;
    if (index < download.draft.chunks) return this.#allowForSlowLink(download);
    if (index > download.draft.chunks) return;
    this.#context.snapshots.add(download.draft, data);
    this.#context.identity.hasFetched = true;
    download.attempts = 0;
    this.#pull(download);
  }

  /**
   * A chunk that was asked for again is arriving, or has arrived twice, so it was slow and not lost. Without longer
   * waits, each copy would delay the next chunk and so cause further copies, until the download is given up.
   */
  #allowForSlowLink(download: Download): void {
    download.isLinkSlow = true;
    download.attempts = 0;
    if (this.#request) this.#request.waitsFrom = this.#context.now + chunkMs(download);
  }

  #pull(download: Download): void {
    const { from, manifest, draft } = download;
    if (draft.chunks < manifest.chunks) {
      return this.#ask(from, { type: 'pull', id: manifest.id, index: draft.chunks }, chunkMs(download));
    }
    this.#download = this.#request = undefined;
    const { log, snapshots } = this.#context;
    if (manifest.head.height <= log.head.height) snapshots.discard(draft);
    else snapshots.seal(draft, manifest.head, manifest.reserved, manifest.checksum);
  }

  #ask(to: NodeId, message: Body, answerMs = 0): void {
    const { now } = this.#context;
    this.#request = { to, at: now, waitsFrom: now + answerMs };
    this.#context.send(to, message);
  }

  #end(): void {
    if (this.#download) this.#context.snapshots.discard(this.#download.draft);
    this.#download = this.#request = undefined;
  }
}

/** How long a chunk may take to cross the link. */
function chunkMs({ manifest, isLinkSlow }: Download): number {
  const bytes = manifest.bytes / manifest.chunks;
  return isLinkSlow ? slowChunkMs(bytes) : transferMs(bytes);
}

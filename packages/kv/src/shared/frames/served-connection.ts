import type { Socket } from 'node:net';
import { ChurnMap } from '@synod/kernel';
import { FrameCall, type CallConnection, type ServedMethod } from './frame-call.js';
import {
  FrameReader,
  kinds,
  MalformedFrame,
  maxRequestBytes,
  noPayload,
  sendFrame,
  wholeConnection,
  type Frame,
} from './frames.js';

/** A connection uses its port through this interface. */
export interface ConnectionPort {
  /** By their paths. */
  readonly methods: ReadonlyMap<string, ServedMethod>;
  /** The number of open calls on all connections. */
  openCalls: number;
  /** Why the port takes no further call now, if it does not. */
  whyRefusing(): string | undefined;
  /** The connection holds requests, or responses that the client has not taken. */
  watch(connection: ServedConnection): void;
  /** Logs a failure, and closes the connection. */
  fail(socket: Socket, error: unknown): void;
}

/** The server's end of one client's connection. A malformed frame or message ends it. */
export class ServedConnection implements CallConnection {
  readonly socket: Socket;
  readonly #port: ConnectionPort;
  readonly #calls = new ChurnMap<number, FrameCall>();
  readonly #reader = new FrameReader(maxRequestBytes, (frame) => this.#received(frame));
  #waitingBytes = 0;
  /** How many frames have arrived whole, and how many the system has taken. */
  #arrived = 0;
  #written = 0;
  /** The two counts at the last `look`, and for how many looks in a row one of them has stood still. */
  #lastLook = { arrived: -1, written: -1, stalled: 0 };
  #goodbye: string | undefined;

  constructor(socket: Socket, port: ConnectionPort) {
    this.socket = socket;
    this.#port = port;
    socket.on('error', () => {}); // `close` follows
    socket.on('data', (chunk: Buffer) => {
      try {
        this.#reader.push(chunk);
      } catch (error) {
        this.#fail(error);
      }
      if (this.heldBytes > 0) port.watch(this);
    });
    socket.on('close', () => {
      for (const call of [...this.#calls.values()]) call.cancel();
    });
    this.send({ kind: kinds.hello, call: wholeConnection, payload: noPayload });
  }

  /** The memory of the requests that are still arriving, or wait for a paused call. */
  get heldBytes(): number {
    return this.#reader.unfinishedBytes + this.#waitingBytes;
  }

  /**
   * Returns for how many looks in a row the client has not finished a frame that it has begun, or not taken one that
   * waits for it. Looks are counted instead of time, so that a server whose own event loop was blocked blames nobody.
   */
  look(): number {
    const last = this.#lastLook;
    const isSendingStalled = this.#reader.unfinishedBytes > 0 && this.#arrived === last.arrived;
    const isReadingStalled = this.socket.writableLength > 0 && this.#written === last.written;
    const stalled = isSendingStalled || isReadingStalled ? last.stalled + 1 : 0;
    this.#lastLook = { arrived: this.#arrived, written: this.#written, stalled };
    return stalled;
  }

  /** Ends the connection as soon as it has no call, and tells the client that its later calls were not read. */
  closeWhenDone(reason: string): void {
    this.#goodbye = reason;
    if (this.#calls.size > 0) return;
    this.#refuse(wholeConnection, reason);
    this.socket.end();
  }

  send(frame: Frame, onWritten?: () => void): void {
    // A client that sends without reading could otherwise pile up refusals, which belong to no call.
    if (frame.kind === kinds.refusal && this.socket.writableNeedDrain) this.#pauseUntilDrained();
    sendFrame(this.socket, frame, () => {
      this.#written++;
      try {
        onWritten?.();
      } catch (error) {
        this.#fail(error);
      }
    });
    this.#port.watch(this);
  }

  forget({ id }: FrameCall): void {
    this.#calls.delete(id);
    this.#port.openCalls--;
    if (this.#goodbye !== undefined) this.closeWhenDone(this.#goodbye);
  }

  hold(weight: number): void {
    this.#waitingBytes += weight;
  }

  #fail(error: unknown): void {
    // Damaged traffic is no fault of the server, and is not logged as one.
    if (error instanceof MalformedFrame) this.socket.destroy();
    else this.#port.fail(this.socket, error);
  }

  #pauseUntilDrained(): void {
    if (this.socket.isPaused()) return;
    this.socket.pause().once('drain', () => this.socket.resume());
  }

  #received({ kind, call: id, payload }: Frame): void {
    this.#arrived++;
    // The rest of a chunk may follow a frame that has closed the connection.
    if (this.socket.destroyed) return;
    // A frame may cross the end of its call, and is then dropped.
    const call = this.#calls.get(id);
    if (kind === kinds.open) this.#open(id, payload);
    else if (kind === kinds.message) call?.received(payload);
    else if (kind === kinds.end) call?.received('end');
    else if (kind === kinds.cancel) call?.cancel();
    else throw new MalformedFrame(`a client has sent a frame of kind ${kind}`);
  }

  #open(id: number, payload: Buffer): void {
    if (id === wholeConnection || this.#calls.get(id)) throw new MalformedFrame(`the call ${id} cannot be opened`);
    const method = this.#port.methods.get(payload.toString('latin1', 1));
    if (!method) throw new MalformedFrame('a call names no method of the store');
    const refusal = this.#port.whyRefusing();
    if (refusal !== undefined) return this.#refuse(id, refusal);
    const call = new FrameCall(id, this, method, payload[0] === 1);
    this.#calls.set(id, call);
    this.#port.openCalls++;
    call.begin();
  }

  #refuse(call: number, reason: string): void {
    this.send({ kind: kinds.refusal, call, payload: Buffer.from(reason) });
  }
}

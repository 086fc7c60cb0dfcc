import type { Cell, KeyedCell, ReadResult, Tag } from '@synod/register';
import { defaultTimeoutMs, type CallOptions } from '@synod/rpc/internal/connection/call-options';
import { endQuietly } from '@synod/rpc/internal/connection/end-quietly';
import { ServiceConnection } from '@synod/rpc/internal/connection/service-connection';
import { watchLatest } from '@synod/rpc/internal/connection/watch-latest';
import { RegisterServiceService as methods } from '@synod/rpc/internal/gen/synod/register/v1/register_service';
import { SessionStream, type Session, type SessionOptions } from '@synod/rpc/internal/session/session-stream';
import { checkKey } from '@synod/rpc/internal/encoding/name-checks';
import type { SessionWire } from '@synod/rpc/internal/session/session-wire';
import { readState, writeNumbered, writeStep, type LayoutState, type LayoutStep } from './layout-wire.js';
import { registerSession } from './register-session-frames.js';
import { readCell, readKeyedCell } from './register-types.js';
import type { OperationOutcome, RegisterOperation, OperationAnswer } from './operation.js';
import { checkValue, checkOperation } from './register-checks.js';
import type { RegisterLayout } from './register-layout.js';
import type { RegisterReport } from './register-report.js';
import { readRead, readWritten, readResult } from './register-wire.js';
import { readReport } from './report-wire.js';

/** One stream of register operations to one server. */
export type RegisterSession = Session<RegisterOperation, OperationOutcome>;

/** What a register holds: `value` is undefined if it was deleted or never written, `tag` if it was never written. */
export type RegisterValue = Omit<ReadResult, 'type'>;

const read = { readOnly: true };

/** Calls the register service of one server, without retries or failover. Every method rejects with `SynodError`. */
export class RegisterConnection extends ServiceConnection {
  async read(key: string, options?: CallOptions): Promise<RegisterValue> {
    const response = await this.connection.unary(methods.read, { key: checkKey(key) }, { ...options, ...read });
    const { value, tag } = readRead(response);
    return { value, tag };
  }

  async write(key: string, value: Uint8Array, options?: CallOptions): Promise<Tag> {
    const request = { key: checkKey(key), value: Buffer.from(checkValue(value)) };
    return this.connection.change(methods.write, request, readWritten, options);
  }

  async delete(key: string, options?: CallOptions): Promise<Tag> {
    return this.connection.change(methods.delete, { key: checkKey(key) }, readWritten, options);
  }

  /**
   * Streams the current value, then newer ones once a majority holds them, until the signal fires. Values may be
   * skipped.
   */
  async *watch(key: string, options: CallOptions = {}): AsyncGenerator<RegisterValue> {
    try {
      for await (const page of this.connection.pages(methods.watch, { key: checkKey(key) }, options)) {
        const { value, tag } = readRead(page);
        yield { value, tag };
      }
    } catch (error) {
      endQuietly(error, options.signal);
    }
  }

  /** Returns the configured registers and tokens, with their writers and replicas. */
  layout(options?: CallOptions): Promise<RegisterLayout> {
    return this.connection.unary(methods.layout, {}, { ...options, ...read });
  }

  /** @internal One step of `synod cluster apply`. */
  async changeLayout(step: LayoutStep, options?: CallOptions): Promise<LayoutState> {
    return readState(
      (await this.connection.unary(methods.changeLayout, writeStep(step), { ...options, readOnly: false })).state,
    );
  }

  /** @internal Fetches the numbered layout for a peer. The server first adopts `learn`, a layout that was chosen. */
  async fetchLayout(options?: CallOptions, learn?: LayoutState['layout']): Promise<LayoutState> {
    const request = { learn: writeNumbered(learn) };
    return readState((await this.connection.unary(methods.fetchLayout, request, { ...options, ...read })).state);
  }

  /** The cell that this server itself holds, which may be old. */
  async inspect(key: string, options?: CallOptions): Promise<Cell | undefined> {
    const { cell } = await this.connection.unary(methods.inspect, { key: checkKey(key) }, { ...options, ...read });
    return cell && readCell(cell, 'cell');
  }

  /** All cells that this server itself holds, tombstones included. */
  async *cells(options: CallOptions = {}): AsyncGenerator<KeyedCell> {
    const pages = this.connection.pages(methods.cells, {}, { timeoutMs: defaultTimeoutMs, ...options });
    for await (const page of pages) {
      const cells = page.cells.map((cell) => readKeyedCell(cell, 'cells'));
      for (const cell of cells) yield cell;
    }
  }

  async status(options?: CallOptions): Promise<RegisterReport> {
    const { report } = await this.connection.unary(methods.status, {}, { ...options, ...read });
    return readReport(report);
  }

  /**
   * Streams the current report, then one after each change, until the signal fires. A slow reader gets only the latest.
   */
  async *watchStatus(options: CallOptions = {}): AsyncGenerator<RegisterReport> {
    for await (const { report } of watchLatest(this.connection, methods.watchStatus, {}, options)) {
      yield readReport(report);
    }
  }

  session(options: SessionOptions = {}): RegisterSession {
    return new SessionStream(this.connection, registerSessionWire, options);
  }
}

/** How a session checks register operations, estimates their size and reads their results. */
const registerSessionWire: SessionWire<RegisterOperation, OperationOutcome, RegisterOperation, OperationAnswer> = {
  method: registerSession,
  stops: false,
  write: checkOperation,
  sizeOf: (operation) => {
    if (operation.type === 'consult') return operation.keys.reduce((sum, key) => sum + 3 + key.length, 24);
    return 24 + operation.key.length + (operation.type === 'write' ? operation.value.length : 0);
  },
  read: (answer) => answer ?? readResult(undefined),
};

/**
 * The part of a call that signals its end. grpc-js emits `cancelled` both when the answer was read and when the caller
 * is gone. No `AbortSignal` is used, because creating one for each call, and the error to abort it, took a fifth of the
 * call's time.
 */
export interface OpenCall {
  readonly cancelled: boolean;
  /** When the caller gives up; infinity if it never does. */
  getDeadline?(): Date | number;
  once(event: 'cancelled', listener: () => void): unknown;
  off(event: 'cancelled', listener: () => void): unknown;
}

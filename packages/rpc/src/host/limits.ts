import { readFileSync } from 'node:fs';
import type { ServerOptions } from '@grpc/grpc-js';

/**
 * The limits on the resources that clients can use on a server. grpc-js sets no such bounds of its own: without them,
 * 200 half-sent calls of 3 MiB held 678 MiB of memory, and with them 79 MiB.
 */
export interface GrpcLimits {
  /**
   * The most open connections; Infinity means no limit. Above it an idle connection is closed, which is the new one if
   * all others are busy. The default is half of the process's limit of open files, if the system reports it.
   */
  readonly maxConnections?: number;
  /**
   * The longest message that a server accepts, in bytes. The default easily fits a register's longest value and its
   * key.
   */
  readonly maxReceiveBytes: number;
  /** Calls open at once on one connection. */
  readonly maxConcurrentStreams: number;
  /** The memory that one connection may use, in MiB. Above it, new streams are refused. */
  readonly maxSessionMemoryMiB: number;
  /** A connection without a call is closed after this time. */
  readonly maxIdleMs: number;
  /** An inactive connection is pinged after this time. */
  readonly keepaliveMs: number;
  /** How long to wait for the reply to a ping. */
  readonly keepaliveTimeoutMs: number;
  /** Calls open at once on the whole server, not counting those of peers and operators. */
  readonly maxCalls: number;
  /**
   * The approximate bytes of incomplete messages that all calls together may hold. Above this, calls are reset: first
   * those that fill a large receive window, and then those with the oldest incomplete messages.
   */
  readonly maxUnfinishedBytes: number;
  /** A call is reset if a message takes longer than this to arrive, or a response to be read. */
  readonly messageMs: number;
  /** Takes the place of `messageMs` while unread responses fill the memory for them. Large responses get more time. */
  readonly pressedMessageMs: number;
}

export const defaultLimits: GrpcLimits = {
  maxReceiveBytes: 2 * 1024 * 1024,
  maxConcurrentStreams: 256,
  maxSessionMemoryMiB: 32,
  maxIdleMs: 300_000,
  keepaliveMs: 20_000,
  keepaliveTimeoutMs: 10_000,
  maxCalls: 4_096,
  maxUnfinishedBytes: 64 * 1024 * 1024,
  messageMs: 30_000,
  pressedMessageMs: 5_000,
};

export function channelOptions(limits: GrpcLimits): ServerOptions {
  return {
    'grpc.max_receive_message_length': limits.maxReceiveBytes,
    'grpc.max_concurrent_streams': limits.maxConcurrentStreams,
    'grpc-node.max_session_memory': limits.maxSessionMemoryMiB,
    'grpc.max_connection_idle_ms': limits.maxIdleMs,
    'grpc.keepalive_time_ms': limits.keepaliveMs,
    'grpc.keepalive_timeout_ms': limits.keepaliveTimeoutMs,
    'grpc.enable_channelz': 0, // no service exposes its counters, and they slow down every call
  };
}

/**
 * The default connection limit: half of the process's limit of open files. The store needs files too, and the server
 * stops if it cannot open one. The limit can be read only on Linux; elsewhere connections are unlimited.
 */
export function connectionsAtMost(): number {
  try {
    const [, files] = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8')) ?? [];
    return Math.floor(Number(files ?? Infinity) / 2);
  } catch {
    return Infinity;
  }
}

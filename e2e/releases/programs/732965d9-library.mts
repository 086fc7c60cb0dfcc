// A library for 0.6.0, whose declarations must name every type in the options of `openKv`. This file is only compiled.
import type { openKv } from '@synod/kv';

export const withTimeout = (options: Parameters<typeof openKv>[0]) => ({ ...options, timeoutMs: 5_000 });

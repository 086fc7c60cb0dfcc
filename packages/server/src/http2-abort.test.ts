import { expect, test } from '@jest/globals';
import { warnOfHttp2Abort } from './http2-abort.js';
import { EventLog } from './observation/event-log.js';

test.each([
  [1, false, { nghttp2: '1.61.0' }],
  [1, false, { nghttp2: '1.68.0' }],
  [0, true, { nghttp2: '1.68.0' }],
  [0, false, { nghttp2: '1.68.1' }],
  [0, false, { nghttp2: '1.100.0' }],
  [0, false, { nghttp2: '1.47.0', deno: '2.9.6' }],
])('a server with two ports logs %i warning, if loopback is %s and it runs on %j', (count, isLoopback, versions) => {
  const events = new EventLog('S1');
  for (const address of ['host:7001', 'host:2379']) {
    warnOfHttp2Abort({ address, isLoopback }, events, { node: '20.20.2', ...versions });
  }
  expect(events.last(10)).toHaveLength(count);
});

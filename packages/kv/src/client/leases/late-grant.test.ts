import { expect, test } from '@jest/globals';
import { startTestKv } from '../../testing/test-kv.js';

test('a put with `ttl` succeeds although its first lease has expired when the grant is answered', async () => {
  const store = await startTestKv();
  try {
    const kv = store.client({ timeoutMs: 60_000 });
    await store.advanceUntil(kv.put('warm', 'up'));
    kv.faults.delay(100);
    const written = kv.put('key', 'value', { ttl: 2 });
    // The grant has reached the store, and its answer is on its way.
    await store.advance(150);
    kv.faults.stall();
    await store.advance(5_000);
    kv.faults.heal();
    await store.advanceUntil(written);
    expect(await store.advanceUntil(kv.get('key'))).toMatchObject({ value: 'value' });
  } finally {
    await store.stop();
  }
});

import { setImmediate } from 'node:timers/promises';
import { Client, connectivityState, credentials } from '@grpc/grpc-js';
import { expect, test } from '@jest/globals';
import { HandMadePeer } from '../peer/testing/hand-made-peer.js';
import { closeClient } from './close-client.js';

test('a channel that is closed in the tick in which it began to connect stays closed', async () => {
  const peer = await HandMadePeer.listen();
  const client = new Client(peer.address, credentials.createInsecure());
  try {
    client.getChannel().getConnectivityState(true);
    closeClient(client);
    await setImmediate();
    expect(client.getChannel().getConnectivityState(false)).toBe(connectivityState.SHUTDOWN);
  } finally {
    peer.close();
  }
});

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

test('a channel that is asked to connect just after its close stays closed', async () => {
  const peer = await HandMadePeer.listen();
  const client = new Client(peer.address, credentials.createInsecure());
  try {
    // A call that finds its channel idle asks for a connection in the next tick.
    process.nextTick(() => client.getChannel().getConnectivityState(true));
    closeClient(client);
    await setImmediate();
    await setImmediate();
    expect(client.getChannel().getConnectivityState(false)).toBe(connectivityState.SHUTDOWN);
  } finally {
    client.close();
    peer.close();
  }
});

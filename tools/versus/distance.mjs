// Relays on loopback that put a distance between processes. They delay every byte, lose none, and do not limit the bandwidth.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { freePorts } from '@synod/cluster';

/** @typedef {import('node:net').Socket} Socket */

/** The relays of one cluster. */
export class Distance {
  #roundTripMs;
  /** @type {import('node:net').Server[]} */
  #relays = [];

  /** @param {number} [roundTripMs] Without it, processes reach each other directly. */
  constructor(roundTripMs) {
    this.#roundTripMs = roundTripMs;
  }

  /**
   * Resolves with an address that leads to `address` over this distance.
   *
   * @param {string} address
   * @returns {Promise<string>}
   */
  async to(address) {
    if (this.#roundTripMs === undefined) return address;
    const delayMs = this.#roundTripMs / 2;
    const target = new URL(`http://${address}`);
    const relay = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: target.hostname, port: Number(target.port), noDelay: true });
      pass(near, far, delayMs);
      pass(far, near, delayMs);
    });
    this.#relays.push(relay);
    const [port] = await freePorts(1);
    await once(relay.listen(port, '127.0.0.1'), 'listening');
    return `127.0.0.1:${port}`;
  }

  /** Accepts no more connections. The open ones end with their processes. */
  close() {
    for (const relay of this.#relays) relay.close();
  }
}

/** @type {(from: Socket, to: Socket, delayMs: number) => void} Timers of one duration fire in order, so the bytes keep theirs. */
function pass(from, to, delayMs) {
  from.on('data', (bytes) => setTimeout(() => to.write(bytes), delayMs));
  from.on('close', () => setTimeout(() => to.destroySoon(), delayMs));
  // An error is followed by `close`.
  from.on('error', () => {});
}

// The floor of committed transfers: the load of `synod bench ledger --load shortage` on servers of which nothing is left but
// the frames and synced writes of their rounds, and a number for each account (ledger-server.mjs).
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { closedLoop, keyCount } from '../closed-loop.mjs';
import { dial, initialBalance, kinds } from './frames.mjs';
import { link, withServers } from './servers.mjs';

const program = fileURLToPath(new URL('ledger-server.mjs', import.meta.url));
const below = (n) => Math.floor(Math.random() * n);

export async function withLedgerFloor({ servers, inFlight }, directory, use) {
  const args = Array.from({ length: servers }, (_, i) => [join(directory, `f${i + 1}`), i, servers].map(String));
  return withServers(program, args, async (children, ports) => {
    await link(children, ports);
    const homes = ports.map((port) => new Home(port));
    const transfer = () => {
      const from = below(keyCount);
      return homes[from % servers].transfer(from, below(keyCount), 1 + below(initialBalance));
    };
    try {
      return await use((times) => closedLoop(transfer, { inFlight, ...times }));
    } finally {
      for (const home of homes) home.close();
    }
  });
}

/** The transfers of one turn to one server, in one frame. */
class Home {
  #call;
  #number = 0;
  #unsent = [];
  #waiting = new Map();

  constructor(port) {
    this.#call = dial(port, kinds.client, (frame) => this.#read(frame));
  }

  /** Resolves with 1 when it is committed, with 0 when it is refused. */
  transfer(from, to, amount) {
    if (this.#unsent.length === 0) setImmediate(() => this.#flush());
    this.#unsent.push(++this.#number, from, to, amount);
    return new Promise((resolve) => this.#waiting.set(this.#number, resolve));
  }

  close() {
    this.#call.close();
  }

  #flush() {
    this.#call.write(Buffer.from(Uint32Array.from(this.#unsent).buffer));
    this.#unsent = [];
  }

  #read(frame) {
    for (let at = 0; at < frame.length; at += 4) {
      const answer = frame.readInt32LE(at);
      this.#waiting.get(Math.abs(answer))(answer > 0 ? 1 : 0);
      this.#waiting.delete(Math.abs(answer));
    }
  }
}

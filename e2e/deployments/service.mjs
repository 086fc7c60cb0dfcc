// One process of examples/kv/service.mjs, as its platform and its HTTP clients see it.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';

const example = fileURLToPath(new URL('../../examples/kv/service.mjs', import.meta.url));
/** The time between SIGTERM and SIGKILL that the manual asks for. */
const gracePeriodMs = 45_000;
const requestMs = 10_000;

export class Service {
  #url;

  /**
   * @param {string} volume Its data directory.
   * @param {import('../network/places.mjs').Place} place It serves HTTP at `client`.
   * @param {Record<string, string>} [settings] Further environment variables.
   */
  constructor(volume, place, settings = {}) {
    this.volume = volume;
    this.place = place;
    this.#url = new URL(`http://${place.client}`);
    const env = { DATA: volume, HOST: this.#url.hostname, PORT: this.#url.port, ...settings };
    this.process = new Subprocess(process.execPath, [example], { env });
  }

  /**
   * Resolves to the text of the answer, whatever its status.
   *
   * @param {string} path
   * @param {RequestInit} [options]
   */
  async ask(path, options) {
    const response = await fetch(new URL(path, this.#url), { ...options, signal: AbortSignal.timeout(requestMs) });
    return response.text();
  }

  /**
   * Asks until the answer matches, and resolves to that answer. Rejects if the process ends first.
   *
   * @param {RegExp} pattern
   */
  says(pattern, path = '/') {
    const matchingAnswer = async () => {
      const answer = await this.ask(path);
      assert.match(answer, pattern);
      return answer;
    };
    return this.process.whileRunning(until(matchingAnswer, `${this.volume} says ${pattern}`, { ignoreErrors: true }));
  }

  async ready() {
    await this.says(/^hello$/);
  }

  /** @returns {Promise<{ key: string, value: string }[]>} */
  async notes() {
    return JSON.parse(await this.says(/^\[/, '/notes/'));
  }

  /**
   * Opens a connection that only the service will close.
   *
   * @param {string} sent What the client sends before it falls silent.
   */
  async connect(sent) {
    const socket = connect(Number(this.#url.port), this.#url.hostname);
    await once(socket, 'connect');
    socket.on('error', () => {}); // a service that stops may reset it
    socket.setEncoding('utf8').resume();
    socket.write(sent);
    return socket;
  }

  /** Opens what proxies and browsers leave open: an unused connection, an idle one, and one with half a request. */
  async holdConnections() {
    const headers = 'GET / HTTP/1.1\r\nHost: service\r\n';
    await this.connect('');
    await this.connect(headers);
    const idle = await this.connect(`${headers}\r\n`);
    await once(idle, 'data');
  }

  /**
   * Sends the signal, and rejects unless the process exits with 0 before a platform would kill it.
   *
   * @param {NodeJS.Signals} [signal]
   */
  async stop(signal = 'SIGTERM') {
    const timer = setTimeout(() => void this.process.kill(), gracePeriodMs);
    const exit = await this.process.kill(signal);
    clearTimeout(timer);
    assert.equal(exit.code, 0, `${this.volume} ended with ${JSON.stringify(exit)} after ${signal}`);
  }
}

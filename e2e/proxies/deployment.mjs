// Three key-value servers on loopback, and what can stand between them and a client.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { machine, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { freePorts } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';

/** @import { ChildProcess } from 'node:child_process' */
/** @import { Server, Socket } from 'node:net' */
/** @typedef {'Synod' | 'etcd'} Store */
/** @typedef {{ client: string, peer: string, advertised: string }} Member */

const startMs = 60_000;

/** Call `close` at the end. */
export class Deployment {
  #folder = mkdtempSync(join(tmpdir(), 'synod-proxies-'));
  /** @type {ChildProcess[]} */
  #children = [];
  /** @type {Server[]} */
  #relays = [];
  /** @type {Map<string, ChildProcess>} the servers of the store, by their client addresses */
  #servers = new Map();

  /** The programs that have ended by themselves. */
  get crashed() {
    const ended = this.#children.filter(({ exitCode, signalCode }) => exitCode !== null || signalCode !== null);
    return ended.map(({ spawnargs }) => spawnargs.join(' '));
  }

  /**
   * @param {Store} store
   * @param {number} delayMs what each message between two members takes
   * @returns {Promise<string[]>} the client addresses, the leader's last
   */
  async startStore(store, delayMs) {
    const free = await freeAddresses(9);
    const members = [0, 3, 6].map((at) => {
      const [client = '', peer = '', relay = ''] = free.slice(at);
      return { client, peer, advertised: delayMs > 0 ? relay : peer };
    });
    if (delayMs > 0) for (const { advertised, peer } of members) this.#relay(advertised, peer, delayMs);
    if (store === 'Synod') this.#startSynod(members);
    else this.#startEtcd(members);
    const clients = members.map(({ client }) => client);
    const leader = await until(() => leaderAmong(clients), 'the store has a leader', {
      timeoutMs: startMs,
      ignoreErrors: true,
    });
    return [...clients.filter((client) => client !== leader), leader];
  }

  /**
   * Balances over all servers. Only the paths differ from nginx's defaults.
   *
   * @param {string} program
   * @param {string[]} servers
   * @param {string} directives further ones for its `server` block
   */
  async startNginx(program, servers, directives = '') {
    const [address = ''] = await freeAddresses(1);
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
    const config = `
      daemon off;
      master_process off;
      pid nginx.pid;
      events { worker_connections 768; }
      http {
        access_log off;
        ${paths.join(' ')}
        upstream store { ${servers.map((server) => `server ${server};`).join(' ')} }
        server {
          listen ${address} http2;
          location / { grpc_pass store; }
          ${directives}
        }
      }`;
    writeFileSync(join(this.#folder, 'nginx.conf'), config);
    this.#start(program, ['-p', this.#folder, '-c', 'nginx.conf']);
    return untilListening(address);
  }

  /**
   * Sends all calls to the first of the servers that accepts connections.
   *
   * @param {string} program as unpacked from Debian's packages, with its libraries
   * @param {'http' | 'tcp'} mode
   * @param {string[]} servers
   */
  async startHaproxy(program, mode, servers) {
    const [address = ''] = await freeAddresses(1);
    const protocol = mode === 'http' ? 'proto h2' : '';
    const config = [
      'listen store',
      `mode ${mode}`,
      `bind ${address} ${protocol}`,
      'timeout connect 5s',
      'timeout client 60s',
      'timeout server 60s',
      'option redispatch 1',
      'balance first',
      ...servers.map((server, i) => `server S${i} ${server} ${protocol} check`),
    ];
    writeFileSync(join(this.#folder, 'haproxy.cfg'), `${config.join('\n')}\n`);
    const libraries = join(dirname(program), '..', 'lib', `${machine()}-linux-gnu`);
    this.#start(program, ['-db', '-f', 'haproxy.cfg'], { ...process.env, LD_LIBRARY_PATH: libraries });
    return untilListening(address);
  }

  /**
   * Balances over all servers. `restart` kills the proxy and starts it without routes, so that it answers 404 until
   * `loadRoutes`. Traefik does so after every start, but only for a moment.
   *
   * @param {string} program
   * @param {string[]} servers
   */
  async startTraefik(program, servers) {
    const [address = ''] = await freeAddresses(1);
    const routesFolder = join(this.#folder, 'routes');
    const routesFile = join(routesFolder, 'store.yml');
    const routers = { all: { rule: 'PathPrefix(`/`)', service: 'store' } };
    const services = { store: { loadBalancer: { servers: servers.map((server) => ({ url: `h2c://${server}` })) } } };
    const flags = [
      '--global.checknewversion=false',
      '--global.sendanonymoususage=false',
      `--entrypoints.grpc.address=${address}`,
      `--providers.file.directory=${routesFolder}`,
    ];
    const start = async () => {
      const child = this.#start(program, flags);
      await untilListening(address);
      return child;
    };
    const writeRoutes = () => writeFileSync(routesFile, JSON.stringify({ http: { routers, services } }));
    const isRouted = async () => (await fetch(`http://${address}/version`)).status !== 404;
    const untilRouted = () => until(isRouted, 'Traefik has loaded its routes', { timeoutMs: startMs });
    const loadRoutes = async () => {
      writeRoutes();
      await untilRouted();
    };
    mkdirSync(routesFolder);
    // If the file appears just as Traefik starts, its first reading of the empty folder can replace the routes for good.
    writeRoutes();
    let traefik = await start();
    await untilRouted();
    const restart = async () => {
      await this.#kill(traefik);
      rmSync(routesFile);
      traefik = await start();
    };
    return { address, restart, loadRoutes };
  }

  /**
   * @param {string} server its client address
   * @param {NodeJS.Signals} signal
   */
  signal(server, signal) {
    this.#servers.get(server)?.kill(signal);
  }

  /**
   * Kills a server of the store, which does not count as a crash.
   *
   * @param {string} server its client address
   */
  async kill(server) {
    await this.#kill(this.#servers.get(server));
  }

  /** @param {ChildProcess | undefined} child */
  async #kill(child) {
    this.#children = this.#children.filter((other) => other !== child);
    if (child?.kill('SIGKILL')) await once(child, 'exit');
  }

  /** @param {string[]} servers */
  async startGrpcProxy(servers) {
    const [address = ''] = await freeAddresses(1);
    const flags = [`--endpoints=${servers}`, `--listen-addr=${address}`, `--advertise-client-url=${address}`];
    this.#start('etcd', ['grpc-proxy', 'start', '--data-dir=grpc-proxy', ...flags]);
    return untilListening(address);
  }

  async close() {
    for (const child of this.#children) if (child.kill('SIGKILL')) await once(child, 'exit');
    for (const relay of this.#relays) relay.close();
    rmSync(this.#folder, { recursive: true, maxRetries: 10 });
  }

  /** @param {Member[]} members */
  #startSynod(members) {
    const servers = members.map(({ advertised }, i) => ({ id: `S${i}`, address: advertised }));
    writeFileSync(join(this.#folder, 'cluster.yaml'), JSON.stringify({ cluster: 'kv', servers }));
    for (const [i, { client, peer }] of members.entries()) {
      const flags = ['--config=cluster.yaml', `--id=S${i}`, `--data=S${i}`, `--client=${client}`, `--listen=${peer}`];
      const child = this.#start(process.execPath, [join(repository, 'bin', 'synod-kv-server.js'), ...flags]);
      this.#servers.set(client, child);
    }
  }

  /** @param {Member[]} members */
  #startEtcd(members) {
    const cluster = members.map(({ advertised }, i) => `S${i}=http://${advertised}`);
    for (const [i, { client, peer, advertised }] of members.entries()) {
      const child = this.#start('etcd', [
        `--name=S${i}`,
        `--data-dir=S${i}`,
        `--initial-cluster=${cluster}`,
        '--election-timeout=3000',
        `--listen-client-urls=http://${client}`,
        `--advertise-client-urls=http://${client}`,
        `--listen-peer-urls=http://${peer}`,
        `--initial-advertise-peer-urls=http://${advertised}`,
      ]);
      this.#servers.set(client, child);
    }
  }

  /**
   * @param {string} program
   * @param {string[]} args
   */
  #start(program, args, env = process.env) {
    const child = spawn(program, args, { cwd: this.#folder, env, stdio: 'ignore' });
    this.#children.push(child);
    return child;
  }

  /**
   * @param {string} address
   * @param {string} target
   * @param {number} delayMs
   */
  #relay(address, target, delayMs) {
    /** @type {(from: Socket, to: Socket) => void} */
    const forward = (from, to) => {
      from.on('data', (bytes) => setTimeout(() => to.write(bytes), delayMs));
      from.on('close', () => setTimeout(() => to.end(), delayMs));
      from.on('error', () => {});
    };
    const relay = createServer({ noDelay: true }, (incoming) => {
      const outgoing = connect({ ...hostAndPort(target), noDelay: true });
      forward(incoming, outgoing);
      forward(outgoing, incoming);
    });
    this.#relays.push(relay.listen(hostAndPort(address)));
  }
}

/** @param {number} count */
async function freeAddresses(count) {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
}

/** @param {string} address */
function hostAndPort(address) {
  const [host, port] = address.split(':');
  return { host, port: Number(port) };
}

/**
 * Undefined until each of the servers knows a leader.
 *
 * @param {string[]} clients
 */
async function leaderAmong(clients) {
  let found;
  for (const client of clients) {
    const response = await fetch(`http://${client}/v3/maintenance/status`, { method: 'POST', body: '{}' });
    const { leader, header } = /** @type {{ leader?: string, header: { member_id: string } }} */ (
      await response.json()
    );
    if (!leader) return undefined;
    if (leader === header.member_id) found = client;
  }
  return found;
}

/** @param {string} address */
async function untilListening(address) {
  const accepts = async () => {
    const socket = connect(hostAndPort(address));
    await once(socket, 'connect');
    return socket.destroy();
  };
  await until(accepts, `${address} listens`, { timeoutMs: startMs, ignoreErrors: true });
  return address;
}

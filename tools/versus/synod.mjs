// Synod: through `synod bench`, or its unary methods driven by h2load.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { keyCount, randomValue } from './closed-loop.mjs';
import { grpcBody, h2load } from './h2load.mjs';
import { keepToCores } from './processes.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
export const benchModule = 'apps/cli/dist/bench.js';
const never = new Promise(() => {});

/** `checkout`: whose build is measured. Rejects if something is lost that was acknowledged. */
export async function withSynod({ bench, servers, inFlight, kind, checkout = root }, directory, use) {
  const { figuresOf, measure, onStage, planOfArguments } = await import(
    pathToFileURL(join(checkout, benchModule)).href
  );
  const args = [...bench, '--servers', servers, '--in-flight', inFlight, '--keys', keyCount];
  const plan = planOfArguments(args.map(String));
  return onStage(plan, directory, never, async (stage) => {
    const result = await use(async ({ warmUp, seconds }) => {
      return inBrief(figuresOf(await measure(stage, { ...plan, warmUpSeconds: warmUp, seconds })), kind);
    });
    const { lost } = await stage.verify();
    if (lost.length > 0) throw new Error(`Synod lost something: ${lost.join('; ')}`);
    return result;
  });
}

/** `kind`: of which operations the times are; by default of those that were done most. */
function inBrief({ perSecond, latencies, failed, notes }, kind) {
  const most = Object.entries(latencies).sort(([, a], [, b]) => b.count - a.count)[0]?.[0];
  const { p50 = NaN, p99 = NaN } = latencies[kind ?? most] ?? {};
  const problems = Object.entries(failed).map(([code, count]) => `${count} ${code}`);
  return { perSecond, p50, p99, notes: [...notes, ...problems] };
}

export async function withSynodUnary({ work, servers, inFlight, checkout = root }, directory, use) {
  const cluster = await startRegisters(servers, directory, checkout);
  try {
    const method = grpcService.service[work === 'put' ? 'Write' : 'Read'];
    const bodyOf = (i) => {
      const key = `any/${i}`;
      return grpcBody(method.requestSerialize(work === 'put' ? { key, value: randomValue() } : { key }));
    };
    const { addresses: targets } = cluster;
    return await use((times) => h2load({ targets, path: method.path, bodyOf }, { inFlight, ...times }));
  } finally {
    await cluster.stop();
  }
}

const file = 'synod/register/v1/register_service.proto';
const { RegisterService: grpcService } = grpc.loadPackageDefinition(
  loadSync(file, { includeDirs: [join(root, 'proto')] }),
).synod.register.v1;

async function startRegisters(count, directory, checkout) {
  const server = join(checkout, 'apps/register-server/bin/synod-register-server.js');
  const addresses = await freeAddresses(count);
  const ids = addresses.map((_, i) => `S${i + 1}`);
  const config = join(directory, 'cluster.yaml');
  const servers = ids.map((id, i) => ({ id, address: addresses[i] }));
  const registers = [{ key: 'any/*', writer: 'any', readers: ids }];
  writeFileSync(config, JSON.stringify({ cluster: 'versus', servers, registers })); // JSON is YAML
  const services = ids.map((id) => {
    const data = join(directory, id);
    mkdirSync(data, { recursive: true });
    return new Subprocess(process.execPath, [server, '--config', config, '--id', id, '--data', data, '--quiet']);
  });
  const stop = () => Promise.all(services.map((service) => service.stop()));
  try {
    for (const [i, address] of addresses.entries()) {
      await services[i].whileRunning(until(() => write(address), `${ids[i]} takes part`, { ignoreErrors: true }));
    }
    await keepToCores(services);
    return { addresses, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Also gives the keys that h2load reads a value. */
async function write(address) {
  const client = new grpcService(address, grpc.credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  try {
    for (let i = 0; i < 8; i++) {
      await new Promise((resolve, reject) => {
        const request = { key: `any/${i}`, value: randomValue() };
        client.Write(request, { deadline: Date.now() + 5000 }, (error) => (error ? reject(error) : resolve()));
      });
    }
    return true;
  } finally {
    client.close();
  }
}

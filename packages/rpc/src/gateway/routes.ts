import { createFileRegistry, fromBinary, type DescMethod } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { descriptors } from '../gen/descriptors.js';
import type { GrpcService } from '../host/grpc-service.js';
import { readinessPaths } from './probes.js';

/** The methods whose paths are not `service/method` in lower case. */
const irregular: Readonly<Record<string, readonly string[]>> = {
  'auth/rolelist': ['auth/role/list'],
  'kv/compact': ['kv/compaction'],
  'watch/watch': ['watch'],
  'lease/leasegrant': ['lease/grant'],
  'lease/leasekeepalive': ['lease/keepalive'],
  'lease/leaserevoke': ['lease/revoke', 'kv/lease/revoke'],
  'lease/leasetimetolive': ['lease/timetolive', 'kv/lease/timetolive'],
  'lease/leaseleases': ['lease/leases', 'kv/lease/leases'],
  'maintenance/moveleader': ['maintenance/transfer-leadership'],
};

/** The methods of etcd's services by their HTTP paths, and gRPC's health check for the probes of readiness. */
export function routesOf(services: readonly GrpcService[]): ReadonlyMap<string, DescMethod> {
  const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, 'base64')));
  const healthCheck = registry.getService('grpc.health.v1.Health')!.method['check']!;
  const routes = new Map(readinessPaths.map((path) => [path, healthCheck]));
  const ofEtcd = services.filter(({ name }) => !name.startsWith('synod.'));
  for (const method of ofEtcd.flatMap(({ name }) => registry.getService(name)?.methods ?? [])) {
    const name = `${method.parent.name}/${method.name}`.toLowerCase();
    for (const path of irregular[name] ?? [name.replace('cluster/member', '$&/')]) {
      routes.set(`/v3/${path}`, method).set(`/v3beta/${path}`, method);
    }
  }
  return routes;
}

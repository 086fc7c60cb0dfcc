import { checkName } from '../encoding/name-checks.js';
import {
  protobufPackage,
  ReplicaServiceService,
  type ReplicaServiceServer,
} from '../gen/synod/replica/v1/replica_service.js';
import type { GrpcService } from '../host/grpc-service.js';
import { unary } from '../host/handlers.js';
import type { ReplicaBackend } from './replica-backend.js';
import { writeStatus } from './status-wire.js';

/** Serves `synod.replica.v1.ReplicaService`. The backend checks the syntax of ids and addresses. */
export function replicaService(backend: ReplicaBackend): GrpcService {
  const implementation: ReplicaServiceServer = {
    status: unary(async () => writeStatus(backend.status())),
    addServer: unary(async ({ id, address, learner }) => {
      await backend.addServer({ id: checkName(id, 'id'), address: checkName(address, 'address'), learner });
      return {};
    }),
    removeServer: unary(async ({ id }) => {
      await backend.removeServer(checkName(id, 'id'));
      return {};
    }),
  };
  return {
    name: `${protobufPackage}.ReplicaService`,
    definition: ReplicaServiceService,
    essential: true,
    implementation,
  };
}

import { lateImport } from '@synod/kernel/internal/late-import';
import type * as grpcModules from './grpc-modules.js';

export type GrpcModules = typeof grpcModules;

/** A store without a port does not load gRPC. */
export const importGrpc: () => Promise<GrpcModules> = lateImport('gRPC', () => import('./grpc-modules.js'), {
  neededFiles: 20,
});

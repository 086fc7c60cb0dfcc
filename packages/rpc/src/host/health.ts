import { status, type handleServerStreamingCall, type handleUnaryCall } from '@grpc/grpc-js';
import {
  HealthCheckResponse_ServingStatus as ServingStatus,
  HealthService,
  type HealthCheckRequest,
  type HealthCheckResponse,
  type HealthListRequest,
  type HealthListResponse,
} from '../gen/health/v1/health.js';
import type { GrpcService } from './grpc-service.js';

type Watch = Parameters<handleServerStreamingCall<HealthCheckRequest, HealthCheckResponse>>[0];

/**
 * gRPC's health service (https://grpc.io/docs/guides/health-checking). Like all services, it is built on generated
 * code. The libraries that offer it are not used, because they parse their proto file whenever a process starts.
 */
export class Health {
  readonly #serving = new Map<string, boolean>();
  /** The open watches, by service name. */
  readonly #watchers = new Map<string, Set<Watch>>();

  /** Sets whether a service is serving, and notifies its watches. The empty name stands for the server as a whole. */
  set(name: string, serving: boolean): void {
    this.#serving.set(name, serving);
    for (const watch of this.#watchers.get(name) ?? []) this.#notify(watch);
  }

  get service(): GrpcService {
    const implementation = { check: this.#check, watch: this.#watch, list: this.#list };
    const close = (): void => {
      for (const watchers of this.#watchers.values()) for (const watch of watchers) watch.end();
    };
    return { name: 'grpc.health.v1.Health', definition: HealthService, implementation, close };
  }

  readonly #check: handleUnaryCall<HealthCheckRequest, HealthCheckResponse> = ({ request }, callback) => {
    if (this.#serving.has(request.service)) callback(null, this.#response(request.service));
    else callback({ code: status.NOT_FOUND, details: `there is no service ${JSON.stringify(request.service)}` });
  };

  /** An unknown service can be watched too, because it may be added later. */
  readonly #watch: handleServerStreamingCall<HealthCheckRequest, HealthCheckResponse> = (call) => {
    const { service } = call.request;
    const watchers = this.#watchers.get(service) ?? new Set();
    this.#watchers.set(service, watchers.add(call));
    call.once('cancelled', () => {
      watchers.delete(call);
      if (watchers.size === 0) this.#watchers.delete(service);
    });
    this.#notify(call);
  };

  #notify(watch: Watch): void {
    watch.write(this.#response(watch.request.service));
  }

  readonly #list: handleUnaryCall<HealthListRequest, HealthListResponse> = (_call, callback) => {
    const named = [...this.#serving.keys()].map((name) => [name, this.#response(name)]);
    callback(null, { statuses: Object.fromEntries(named) as HealthListResponse['statuses'] });
  };

  #response(name: string): HealthCheckResponse {
    const serving = this.#serving.get(name);
    if (serving === undefined) return { status: ServingStatus.SERVICE_UNKNOWN };
    return { status: serving ? ServingStatus.SERVING : ServingStatus.NOT_SERVING };
  }
}

import type { ServiceDefinition, UntypedServiceImplementation } from '@grpc/grpc-js';

/** A service as a `GrpcHost` takes it: build it with `ledgerService`, `adminService` or from any generated code. */
export interface GrpcService {
  /** Full name, as in `synod.ledger.v1.LedgerService`. */
  readonly name: string;
  readonly definition: ServiceDefinition;
  readonly implementation: UntypedServiceImplementation;
  /** Methods whose requests the service counts itself, because one long stream carries many. */
  readonly countsItself?: readonly string[];
  /** Set for services of peers and operators, whose calls are accepted even during a flood of client calls. */
  readonly essential?: boolean;
  /** The flow-control window for its clients, in bytes. HTTP/2's default allows only 64 KiB per round trip. */
  readonly windowBytes?: number;
  /**
   * @internal If true, a connection that sends much data to this service gets a large flow-control window. Only a
   * limited number of connections get one.
   */
  readonly borrowsWindow?: boolean;
  /** If true, the data that arrives on a stream which the service has paused counts towards `maxUnfinishedBytes`. */
  readonly countsPausedCalls?: boolean;
  /** Responses that wait on a stream are sent together. The service must bound them, and must not cork the stream. */
  readonly joinsWrites?: boolean;
  /** Ends the streams that would otherwise last for ever; called when the host closes. */
  close?(): void;
}

import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';

export interface ConnectionErrorFields {
  /** One side has refused the other's certificate, or only one side uses TLS. */
  readonly isAboutTls?: boolean;
  /**
   * A gRPC server has answered that it does not have the method. For example, a client port has none of the methods
   * that only a peer port serves. HTTP 404 counts too, from an address that has never served this client.
   */
  readonly isUnknownMethod?: boolean;
  /** The response was not gRPC, so it came from a proxy or another program. */
  readonly isHttpAnswer?: boolean;
  /** The service that was called, if the server lacks it or its method. */
  readonly unservedService?: 'ledger' | 'register' | 'token' | 'kv';
}

export const connectionErrors: FieldsOfErrors<ConnectionErrorFields> = errorFields();

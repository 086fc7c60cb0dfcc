import type { Metadata } from '@grpc/grpc-js';

/** Metadata in which a client names the cluster that it means. */
export const clusterKey = 'synod-cluster';
/** The same for the server: who else is at its address by now refuses the call. */
export const serverKey = 'synod-server';

/** Metadata hold printable ASCII alone: other names are percent-encoded, as in an address. */
export function writeMeant(metadata: Metadata, key: string, name: string): void {
  metadata.set(key, encodeURIComponent(name));
}

/** Undefined unless the client means another one than `name`. */
export function readOther(metadata: Metadata, key: string, name: string): string | undefined {
  const [value] = metadata.get(key);
  const meant = value?.toString();
  return meant === undefined || meant === name || meant === encodeURIComponent(name) ? undefined : meant;
}

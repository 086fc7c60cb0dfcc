/**
 * With this metadata, a client of `Snapshot` says that it needs no `remaining_bytes`. The server then sends the backup as it
 * reads it, without a temporary file. Earlier releases ignore it.
 */
export const unsizedKey = 'synod-unsized';

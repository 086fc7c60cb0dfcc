import { connect } from 'node:net';

/** Whether anybody is at an address, `host:port`. grpc-js would try for minutes, and keep the process from ending meanwhile. */
export function takesConnections(address: string, timeoutMs: number): Promise<boolean> {
  const at = address.lastIndexOf(':');
  const host = address.slice(0, at).replace(/^\[(.*)\]$/, '$1');
  const socket = connect({ host, port: Number(address.slice(at + 1)) }).unref();
  return new Promise((resolve) => {
    const end = (isTaken: boolean): void => {
      socket.destroy();
      resolve(isTaken);
    };
    socket.once('connect', () => end(true));
    socket.once('error', () => end(false));
    socket.setTimeout(timeoutMs, () => end(false));
  });
}

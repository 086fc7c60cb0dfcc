/** Reads `host:port` as people write it: spaces around it, `http://` or `https://` and a final slash are allowed. */
export function parseEndpoint(endpoint: unknown): { scheme: string | undefined; address: string } | undefined {
  const pattern = /^(?:(https?):\/\/)?((?:[\w.-]+|\[[\da-f:.]+\]):(\d{1,5}))\/?$/i;
  const [, scheme, address, port] = (typeof endpoint === 'string' && pattern.exec(endpoint.trim())) || [];
  return address && Number(port) <= 65_535 ? { scheme, address } : undefined;
}

/**
 * Remembers which methods each address has answered in gRPC, with any status. That tells a proxy which has lost its
 * routes for a moment from a wrong port, although both answer with HTTP 404. A client that replaces its connections
 * gives all of them the same object.
 */
export class ServedMethods {
  readonly #pathsByAddress = new Map<string, Set<string>>();

  add(address: string, path: string): void {
    const paths = this.#pathsByAddress.get(address);
    if (paths) paths.add(path);
    else this.#pathsByAddress.set(address, new Set([path]));
  }

  has(address: string, path: string): boolean {
    return this.#pathsByAddress.get(address)?.has(path) ?? false;
  }

  hasAny(address: string): boolean {
    return this.#pathsByAddress.has(address);
  }
}

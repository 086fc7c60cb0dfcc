/** The part of the package that lock.ts and live-file.ts use. It ships no types. */
declare module 'fs-native-extensions' {
  const extensions: {
    /**
     * Takes a lock, by default an exclusive one on the whole file. Returns false if it is held through another open
     * file description, except that some platforms throw instead (see `held` in lock.ts).
     */
    tryLock(descriptor: number, offset?: number, length?: number, options?: { shared: boolean }): boolean;
    unlock(descriptor: number, offset?: number, length?: number): void;
  };
  export default extensions;
}

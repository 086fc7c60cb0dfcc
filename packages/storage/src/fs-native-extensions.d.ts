/** The part of the package that lock.ts uses. It ships no types. */
declare module 'fs-native-extensions' {
  const extensions: {
    /**
     * Takes an exclusive lock on the whole file. Returns false if the lock is held through another open file
     * description, except that some platforms throw instead (see `held` in lock.ts).
     */
    tryLock(descriptor: number): boolean;
    unlock(descriptor: number): void;
  };
  export default extensions;
}

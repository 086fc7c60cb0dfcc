/** The part of the package that lock.ts uses. It ships no types. */
declare module 'fs-native-extensions' {
  const extensions: {
    /** Takes an exclusive lock on the whole file. Returns false if it is held through another open file description. */
    tryLock(descriptor: number): boolean;
    unlock(descriptor: number): void;
  };
  export default extensions;
}

/** Nanoseconds on the monotonic clock that histories and fault events share. */
export function monotonicTime(): bigint {
  return process.hrtime.bigint();
}

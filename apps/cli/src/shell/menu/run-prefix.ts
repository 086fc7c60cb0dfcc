/** Each run puts twelve random digits before the ids of its menu (`m2`) and of its file (`3-1`). */
const runPrefix = /^[0-9a-f]{12}\/(?=m\d+$|.+-\d+$)/;

/** The id that people see, whichever run made the transfer. An id of another form stays as its client chose it. */
export function withoutRunPrefix(id: string): string {
  return id.replace(runPrefix, '');
}

/** Whether this is the id of a file's transfer, and still has the prefix of its run. */
export function isPrefixedFileId(id: string): boolean {
  return runPrefix.test(id) && /-\d+$/.test(id);
}

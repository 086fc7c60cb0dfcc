// The entry point of the download of a backup. Its path must stay, because a process of an earlier release imports it at its
// first backup, which may come after a deploy has replaced the files.
export * from '../client/remote/download.js';

// This module loads nothing, so a client can read its options without loading a server.

/** The options of `RunOptions` that a replica and a key-value store offer too. Each user's type checks that none is missing. */
export const commonRunOptionNames = {
  dataDirectory: true,
  listen: true,
  admin: true,
  access: true,
  allowFaults: true,
  logLevel: true,
  logMaxBytes: true,
  logFiles: true,
  logger: true,
  console: true,
  diskIo: true,
  tls: true,
} as const;

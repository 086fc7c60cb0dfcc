// The names of options that several packages accept. They lie below all servers, because a remote client of the key-value
// store reads them and loads no server. Each user gives its list a type, which checks that no name is missing.

/** The options that every server accepts, also one that is embedded as a replica or a key-value store. */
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

/** The options that `startReplica` and `openKv` have in common. */
export const memberOptionNames = {
  ...commonRunOptionNames,
  cluster: true,
  servers: true,
  address: true,
  join: true,
  discover: true,
  voters: true,
  removeAfterMs: true,
  found: true,
  learner: true,
  id: true,
  snapshotEvery: true,
  replacement: true,
  quorumTimeoutMs: true,
  onDivergence: true,
} as const;

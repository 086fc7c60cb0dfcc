/** The subject of a message or an answer, which decides whether a silence mutes it. */
export interface Topic {
  /** The registers that it mentions; empty if it concerns the server itself. */
  readonly keys: readonly string[];
  /** The phase of a register operation; undefined if it belongs to neither. */
  readonly phase: 'read' | 'write' | undefined;
}

/** Decides which messages and answers a server withholds. */
export interface Muting {
  /** True if there are no silences, so that `mutes` need not be called. */
  readonly isEmpty: boolean;
  mutes(topic: Topic): boolean;
}

/** The topic of anything that concerns no register. Only a silence of the whole server mutes it. */
export const wholeServer: Topic = { keys: [], phase: undefined };

export const never: Muting = { isEmpty: true, mutes: () => false };

export interface SilenceReport {
  /** The register; undefined for the whole server. */
  readonly key: string | undefined;
  /** Undefined covers both phases, and messages that belong to neither. */
  readonly phase: 'read' | 'write' | undefined;
  /** Whether the silence has begun. */
  readonly active: boolean;
}

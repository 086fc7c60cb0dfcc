/** The application's `version` as text, or null if it has none. */
export type VersionTag = string | null;

/** The form in which a `version` option is stored and compared. */
export function tagOf(version: string | number | undefined): VersionTag {
  return version === undefined ? null : String(version);
}

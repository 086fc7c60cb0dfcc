import type { Hello } from '../gen/synod/peer/v1/peer.js';

/**
 * A range of link versions, including `min` and `max`. A link version covers synod/peer/v1/peer.proto and the messages
 * that it carries.
 */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}

/** The link versions that this release supports. Release 0.1.0 accepts a hello only if `min` is 6. */
export const linkVersions: VersionRange = { min: 6, max: 10 };

/** The first version with heartbeats. */
export const heartbeatVersion = 7;

type Offer = Pick<Hello, 'version' | 'maxVersion'>;

export function versionsIn({ version, maxVersion }: Offer): VersionRange {
  return { min: version, max: Math.max(version, maxVersion) };
}

/** The highest version that both nodes speak; undefined if there is none. Both ends compute the same. */
export function agreedVersion(hello: Offer, own: VersionRange = linkVersions): number | undefined {
  const theirs = versionsIn(hello);
  const highest = Math.min(own.max, theirs.max);
  return highest >= Math.max(own.min, theirs.min) ? highest : undefined;
}

export function showVersions({ min, max }: VersionRange): string {
  return min === max ? String(min) : `${min} to ${max}`;
}

import type { Replacement } from '../membership/configuration.js';
import type { OwnDisk } from '../options.js';
import type { Place } from './place.js';

/**
 * Plays the part of a real handshake that keeps a waiting disk out: a server accepts no link and no message from such a
 * disk until it knows of a replacement that names it. The disk therefore learns nothing from its peers while it waits.
 */
export class WaitingDisks {
  readonly #reviewLinks: (place: Place) => void;
  /** The identity of the disk that waits at each place. */
  readonly #waiting = new Map<Place, string>();
  /** The operator's replacements, as the running machine at each place has reported them. */
  readonly #known = new Map<Place, readonly Replacement[]>();

  /** @param reviewLinks - Has the links of a place judged again. */
  constructor(reviewLinks: (place: Place) => void) {
    this.#reviewLinks = reviewLinks;
  }

  /** Call it before a machine starts at this place, because a real server's links begin with no knowledge. */
  restart(place: Place): void {
    this.#waiting.delete(place);
    this.#known.delete(place);
  }

  /** The machine's `onDisk` callback. */
  onDisk(place: Place, { identity, waits }: OwnDisk): void {
    if (waits) this.#waiting.set(place, identity);
    else if (this.#waiting.delete(place)) this.#reviewLinks(place);
  }

  /** The machine's `onReplacements` callback. */
  onReplacements(place: Place, replacements: readonly Replacement[]): void {
    this.#known.set(place, replacements);
    if (this.#waiting.size > 0) this.#reviewLinks(place);
  }

  accepts(place: Place, peer: Place): boolean {
    const waiting = this.#waiting.get(peer);
    if (waiting === undefined) return true;
    const known = this.#known.get(place) ?? [];
    return known.some(({ disk }) => disk === waiting);
  }
}

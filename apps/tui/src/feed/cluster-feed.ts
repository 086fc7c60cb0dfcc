import type { SynodClient } from '@synod/client';
import type { Feed } from '../feed.js';
import { Following } from './following.js';
import type { ShortId } from './short-ids.js';

export interface ClusterFeedOptions {
  /** Maps a transfer's id to the one shown on the screen. Default: unchanged. */
  readonly shortId?: ShortId;
}

/**
 * A feed of the client's servers and all peers that they name, using only the client's public calls. A stalled server
 * is noticed after the client's `lifeSignMs` plus one second. The feed does not close the client.
 */
export function clusterFeed(client: SynodClient, { shortId = (id) => id }: ClusterFeedOptions = {}): Feed {
  let following: Following | undefined;
  return {
    start(deliver) {
      const begun = new Following(client, shortId, deliver);
      following = begun;
      return () => begun.close();
    },
    want(want) {
      following?.want(want);
    },
  };
}

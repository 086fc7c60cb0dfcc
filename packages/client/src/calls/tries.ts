import type { Submission } from '@synod/transport/client';
import type { Hedging } from './hedging.js';
import type { ServerLink } from '../routing/server-link.js';
import type { SearchWatch } from '../token/search-watch.js';

/** One attempt of an operation at one server. */
export interface Try {
  readonly link: ServerLink;
  /** When the try began, as `performance.now()` counts. */
  readonly sentAt: number;
  /** It was sent while another try of the same operation was in flight. */
  readonly isHedge: boolean;
  /** It is a read sent ahead of a change, to see whether the server has a majority again. */
  isCheck: boolean;
  submission: Submission | undefined;
  /** Set once the read of a token has taken a while. */
  search: SearchWatch | undefined;
}

/** The tries of one operation that are in flight, oldest first. Only a hedged read has more than one. */
export type Tries = readonly Try[];

export const noTries: Tries = [];

export function begin(tries: Tries, link: ServerLink, sentAt: number, hedging: Hedging): Tries {
  const isHedge = tries.length > 0;
  if (isHedge) hedging.inFlight++;
  const begun: Try = { link, sentAt, isHedge, isCheck: false, submission: undefined, search: undefined };
  return isHedge ? [...tries, begun] : [begun];
}

export function end(tries: Tries, ended: Try, hedging: Hedging): Tries {
  if (ended.isHedge) hedging.inFlight--;
  ended.search?.stop();
  return tries.length === 1 ? noTries : tries.filter((one) => one !== ended);
}

/** Withdraws a try, and returns whether the operation may have reached its server. A check's read does not count. */
export function withdraw({ submission, isCheck }: Try): boolean {
  const neverSent = submission?.withdraw() ?? true;
  return !neverSent && !isCheck;
}

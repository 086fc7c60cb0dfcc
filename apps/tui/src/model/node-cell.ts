import type { Tag, Token } from '@synod/client';

/** What one node holds of one register. */
export interface NodeCell {
  readonly key: string;
  /** The token that is kept in it, if it is one. */
  readonly token: string | undefined;
  /** When it was written. */
  readonly tag: Tag;
  /** For display; undefined if it was deleted. */
  readonly value: string | undefined;
  /** @internal The parts of `value`, if this is a token that has been written. */
  readonly written?: Pick<Token, 'name' | 'domain' | 'partial'>;
}

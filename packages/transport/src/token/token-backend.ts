import type { Tag } from '@synod/register';
import type { Domain, Hashed, Token } from '@synod/tokens/vocabulary';

/** The options of a token operation. Aborting `signal` abandons the operation, and stops its search. */
export interface TokenCallOptions {
  readonly signal?: AbortSignal;
}

export interface TokenWrite {
  readonly id: string;
  readonly name: string;
  readonly domain: Domain;
}

/** The result of a read. Like every result of a token operation, it has the tag of the write that it is based on. */
export interface TokenRead {
  readonly token: Token;
  readonly tag: Tag;
}

export interface TokenWritten {
  /** Undefined when low = mid. */
  readonly partial: Hashed | undefined;
  readonly tag: Tag;
}

export interface TokenChanged {
  readonly tag: Tag;
}

/** What the tokens' gRPC service needs from a server. Every method rejects with `SynodError`. */
export interface TokenBackend {
  create(id: string, options?: TokenCallOptions): Promise<TokenChanged>;
  drop(id: string, options?: TokenCallOptions): Promise<TokenChanged>;
  write(write: TokenWrite, options?: TokenCallOptions): Promise<TokenWritten>;
  read(id: string, options?: TokenCallOptions): Promise<TokenRead>;
  /** The ids of the tokens that this node holds, in natural order. */
  list(): readonly string[];
  /** The register in which a token is kept. */
  keyOf(id: string): string;
}

import type { NodeId } from '@synod/kernel';
import { replicationByPattern } from '@synod/register/vocabulary';
import type { RegisterLayout, TokenLayout } from '@synod/transport/client';

/** The servers that may read and write one register or token. */
export interface Access {
  /** Any one of these can serve a read. */
  readonly readers: readonly NodeId[];
  /** Any one of these can serve a write. Usually there is only one. */
  readonly writers: readonly NodeId[];
}

/** The servers for each key and token, according to one layout. */
export class Routes {
  readonly tokens: readonly TokenLayout[];
  readonly #ofKey: (key: string) => Access | undefined;
  readonly #ofToken: ReadonlyMap<string, Access>;

  constructor({ registers, tokens }: RegisterLayout) {
    this.tokens = tokens;
    const accessOf = accesses();
    this.#ofKey = replicationByPattern(registers.map((pattern) => ({ ...pattern, ...accessOf(pattern) })));
    this.#ofToken = new Map(tokens.map((token) => [token.id, accessOf(token)]));
  }

  /** Returns undefined if no register with this key is configured. */
  ofKey(key: string): Access | undefined {
    return this.#ofKey(key);
  }

  /** Returns undefined if no token with this id is configured. */
  ofToken(id: string): Access | undefined {
    return this.#ofToken.get(id);
  }
}

/** Equal lists of readers share one array, because reads are batched by the identity of that array. */
function accesses(): (owner: Pick<TokenLayout, 'writer' | 'replicas'>) => Access {
  const lists = new Map<string, readonly NodeId[]>();
  const listOf = (nodes: readonly NodeId[]): readonly NodeId[] => {
    const text = JSON.stringify(nodes);
    const list = lists.get(text) ?? nodes;
    lists.set(text, list);
    return list;
  };
  return ({ writer, replicas }) => {
    if (writer !== 'any') return { readers: listOf([...new Set([...replicas, writer])]), writers: [writer] };
    const all = listOf(replicas);
    return { readers: all, writers: all };
  };
}

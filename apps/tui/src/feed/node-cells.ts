import type { RegisterLayout, SynodClient } from '@synod/client';
import type { NodeId } from '@synod/kernel';
import type { News } from '../model/input.js';
import type { NodeCell } from '../model/node-cell.js';
import { placeOf, registerKeyOf } from '../model/register-rows.js';
import type { Answering } from './fetching.js';
import { nodeCellOf } from './node-cell-of.js';

type CellNews = Extract<News, { readonly type: 'cells' }>;

/** How many keys are asked for one by one. A node's other cells are then shown as unknown. */
const mostInspected = 1_000;

/** Reads what register nodes hold. */
export class NodeCells {
  readonly #client: SynodClient;
  readonly #keys: readonly string[] | undefined;
  /** The keys that each node held when it was last read. */
  readonly #held = new Map<NodeId, readonly string[]>();

  /** Reads only `keys`, or everything if they are not given. */
  constructor(client: SynodClient, keys?: readonly string[]) {
    this.#keys = keys;
    this.#client = client;
  }

  /** Changes whenever a node's cells do, because it writes every cell that it adopts, and whenever its silences do. */
  versionOf(server: Answering): string | undefined {
    const { registers } = server;
    if (!registers) return undefined;
    const hidden = hiddenKeys(server);
    const known = hidden.length > 0 ? this.#knownKeys().length : 0;
    return JSON.stringify([registers.cells, registers.performance.writes.count, hidden, known]);
  }

  async read(server: Answering, layout: RegisterLayout | undefined, signal: AbortSignal): Promise<CellNews> {
    if (this.#keys) return this.#inspect(server, layout, signal);
    // A node withholds its whole list if it is silent about one key in it.
    if (hiddenKeys(server).length > 0) return this.#inspect(server, layout, signal);
    const cells: NodeCell[] = [];
    for await (const cell of this.#client.registers.cells(server.address, { signal })) cells.push(nodeCellOf(cell));
    this.#held.set(
      server.id,
      cells.map(({ key }) => key),
    );
    return { type: 'cells', server: server.id, cells };
  }

  async #inspect(server: Answering, layout: RegisterLayout | undefined, signal: AbortSignal): Promise<CellNews> {
    const hidden = hiddenKeys(server);
    const isSilent = hidden.includes(undefined);
    const tokens = layout?.tokens.map(({ id }) => registerKeyOf(id)) ?? [];
    const candidates = isSilent ? [] : (this.#keys ?? [...new Set([...tokens, ...this.#knownKeys()])]);
    const asked = candidates.filter((key) => !hidden.includes(key) && isReplica(server.id, key, layout));
    const inspected = asked.slice(0, mostInspected);
    const cells: NodeCell[] = [];
    for (const key of inspected) {
      const cell = await this.#client.registers.inspect(server.address, key, { signal });
      if (cell) cells.push(nodeCellOf({ key, cell }));
    }
    return { type: 'cells', server: server.id, cells, inspected };
  }

  #knownKeys(): string[] {
    return [...new Set([...this.#held.values()].flat())];
  }
}

/** The keys that a node says nothing about; undefined for all keys. A silence in one phase hides no cell. */
function hiddenKeys({ registers }: Answering): (string | undefined)[] {
  const silences = registers?.silences ?? [];
  return silences.filter(({ active, phase }) => active && phase === undefined).map(({ key }) => key);
}

function isReplica(node: NodeId, key: string, layout: RegisterLayout | undefined): boolean {
  return placeOf(key, layout)?.replicas.includes(node) ?? false;
}

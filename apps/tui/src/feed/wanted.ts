import { SynodError, type Movement, type StatementWarning, type SynodClient } from '@synod/client';
import type { NodeId } from '@synod/kernel';
import { accountsPerPage, type Want } from '../feed.js';
import type { News } from '../model/input.js';
import { BlockRange } from './block-range.js';
import { EachServer } from './each-server.js';
import type { Answering, Fetching } from './fetching.js';
import { nodeCellOf } from './node-cell-of.js';
import { shortenBlock, shortenLog, shortenReport, type ShortId } from './short-ids.js';

/** How many of a server's requests are listed individually. */
const recentRequests = 200;
/** How many movements of a statement are shown. */
const recentMovements = 1000;

interface Surroundings {
  readonly client: SynodClient;
  readonly shortId: ShortId;
  readonly send: (news: News) => void;
}

/** Fetches the extra data that the screen shows, one kind at a time, from the responding servers. */
export class Wanted {
  readonly #around: Surroundings;
  readonly #answering = new Map<NodeId, Answering>();
  #fetching: Fetching | undefined;

  constructor(around: Surroundings) {
    this.#around = around;
  }

  want(want: Want | undefined): void {
    if (want?.type === 'blocks' && this.#fetching instanceof BlockRange) return this.#fetching.want(want);
    this.close();
    this.#fetching = want && this.#begin(want);
    for (const server of this.#answering.values()) this.#fetching?.reported(server);
  }

  reported(server: Answering): void {
    this.#answering.set(server.id, server);
    this.#fetching?.reported(server);
  }

  lost(id: NodeId): void {
    this.#answering.delete(id);
    this.#fetching?.lost(id);
  }

  close(): void {
    this.#fetching?.close();
    this.#fetching = undefined;
  }

  #begin(want: Want): Fetching {
    const { client, shortId, send } = this.#around;
    switch (want.type) {
      case 'balances':
        return new EachServer({
          versionOf: ledgerVersion,
          fetch: async ({ address }, signal) => {
            const { after, named } = want;
            const page = { after, limit: accountsPerPage, accounts: named === undefined ? [] : [named] };
            const balances = await client.ledger.balanceMap(address, { signal }, page);
            send({ type: 'balances', balances: after === undefined ? balances : { ...balances, after } });
          },
        });
      case 'statement':
        return this.#beginStatement(want);
      case 'logs':
        return new EachServer({
          versionOf: ledgerVersion,
          fetch: async ({ address }, signal) => {
            send({ type: 'log', log: shortenLog(await client.ledger.log(address, { signal }), shortId) });
          },
        });
      case 'performance':
        return new EachServer({
          versionOf: (server) => (server.id === want.server ? figuresVersion(server) : undefined),
          fetch: async ({ address }, signal) => {
            const report = await client.performance(address, { signal, recent: recentRequests });
            send({ type: 'performance', report: shortenReport(report, shortId) });
          },
        });
      case 'blocks': {
        const range = new BlockRange(client, this.#answering, (server, blocks) => {
          send({ type: 'blocks', server, blocks: blocks.map((block) => shortenBlock(block, shortId)) });
        });
        range.want(want);
        return range;
      }
      case 'cells':
        return this.#beginCells();
    }
  }

  #beginStatement({ account, home }: Extract<Want, { type: 'statement' }>): Fetching {
    const { client, shortId, send } = this.#around;
    return new EachServer({
      // A link that returns may end a warning.
      versionOf: ({ id, ledger }) =>
        id === home && ledger ? `${ledger.status.height} ${ledger.status.connected.length}` : undefined,
      fetch: async (_server, signal) => {
        const movements: Movement[] = [];
        let warning: string | undefined;
        const onWarning = ({ message }: StatementWarning): void => {
          warning = message;
        };
        try {
          for await (const movement of client.ledger.statement(account, { last: recentMovements, signal, onWarning })) {
            movements.push({ ...movement, id: shortId(movement.id) });
          }
        } catch (error) {
          if (error instanceof SynodError && !signal.aborted)
            send({ type: 'statement', account, movements: [], problem: error.message });
          throw error;
        }
        send({ type: 'statement', account, movements, problem: '', warning });
      },
    });
  }

  #beginCells(): Fetching {
    const { client, send } = this.#around;
    let isLayoutKnown = false;
    return new EachServer({
      versionOf: cellsVersion,
      fetch: async ({ id, address }, signal) => {
        // All nodes have the same layout, so ask each until one responds.
        if (!isLayoutKnown) send({ type: 'layout', layout: await client.registers.layout(address, { signal }) });
        isLayoutKnown = true;
        const cells = [];
        for await (const cell of client.registers.cells(address, { signal })) cells.push(nodeCellOf(cell));
        send({ type: 'cells', server: id, cells });
      },
    });
  }
}

/** Changes whenever balances, logs or queues do. */
function ledgerVersion({ ledger }: Answering): string | undefined {
  if (!ledger) return undefined;
  const { height, logLength, pending, undecided } = ledger.status;
  return `${height} ${logLength} ${pending} ${undecided}`;
}

/** Changes whenever cells do, because a node writes every cell that it adopts. */
function cellsVersion({ registers }: Answering): string | undefined {
  return registers && `${registers.cells} ${registers.performance.writes.count}`;
}

/** Changes whenever the server's statistics do. */
function figuresVersion({ ledger, registers }: Answering): string {
  return JSON.stringify([ledger?.performance, registers?.performance]);
}

import { SynodError, type Movement, type RegisterLayout, type StatementWarning, type SynodClient } from '@synod/client';
import type { NodeId } from '@synod/kernel';
import { accountsPerPage, type Want } from '../feed.js';
import type { News } from '../model/input.js';
import { BlockRange } from './block-range.js';
import { EachServer } from './each-server.js';
import type { Answering, Fetching } from './fetching.js';
import { NodeCells } from './node-cells.js';
import { minRestMs } from './refresh.js';
import { shortenBlock, shortenLog, shortenReport, type ShortId } from './short-ids.js';

/** How many of a server's requests are listed individually. */
const recentRequests = 200;
/** How many movements of a statement are shown. */
const recentMovements = 1000;

interface Surroundings {
  readonly client: SynodClient;
  readonly shortId: ShortId;
  readonly layout: () => RegisterLayout | undefined;
  readonly send: (news: News) => void;
}

/** Fetches the extra data that the screen shows, one kind at a time, from the responding servers. */
export class Wanted {
  readonly #around: Surroundings;
  readonly #answering = new Map<NodeId, Answering>();
  #fetching: Fetching | undefined;
  #want: Want | undefined;

  constructor(around: Surroundings) {
    this.#around = around;
  }

  want(want: Want | undefined): void {
    this.#want = want;
    if (want?.type === 'blocks' && this.#fetching instanceof BlockRange) return this.#fetching.want(want);
    this.close();
    this.#fetching = want && this.#begin(want);
    for (const server of this.#answering.values()) this.#fetching?.reported(server);
  }

  /** Reads the cells again if they are wanted, because another layout has other keys. */
  renewCells(): void {
    if (this.#want?.type === 'cells') this.want(this.#want);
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
        return this.#beginCells(want.keys);
    }
  }

  #beginStatement({ account, home }: Extract<Want, { type: 'statement' }>): Fetching {
    const { client, shortId, send } = this.#around;
    return new EachServer({
      // A link that returns may end a warning, and a payment in the local log may begin one.
      versionOf: ({ id, ledger }) => {
        if (id !== home || !ledger) return undefined;
        const { height, connected, logLength } = ledger.status;
        return `${height} ${connected.length} ${logLength}`;
      },
      fetch: async (_server, signal) => {
        const movements: Movement[] = [];
        const warnings: string[] = [];
        const onWarning = ({ message }: StatementWarning): void => void warnings.push(message);
        try {
          for await (const movement of client.ledger.statement(account, { last: recentMovements, signal, onWarning })) {
            movements.push({ ...movement, id: shortId(movement.id) });
          }
        } catch (error) {
          if (error instanceof SynodError && !signal.aborted)
            send({ type: 'statement', account, movements: [], problem: error.message });
          throw error;
        }
        send({ type: 'statement', account, movements, problem: '', warning: warnings.join('\n') || undefined });
      },
    });
  }

  #beginCells(keys: readonly string[] | undefined): Fetching {
    const { client, layout, send } = this.#around;
    const cells = new NodeCells(client, keys);
    return new EachServer({
      versionOf: (server) => cells.versionOf(server),
      fetch: async (server, signal) => send(await cells.read(server, layout(), signal)),
      // A few keys cost little, and a copy that is fetched late would seem to be behind.
      maxRestMs: keys && minRestMs,
    });
  }
}

/** Changes whenever balances, logs or queues do. */
function ledgerVersion({ ledger }: Answering): string | undefined {
  if (!ledger) return undefined;
  const { height, logLength, pending, undecided } = ledger.status;
  return `${height} ${logLength} ${pending} ${undecided}`;
}

/** Changes whenever the server's statistics do. */
function figuresVersion({ ledger, registers }: Answering): string {
  return JSON.stringify([ledger?.performance, registers?.performance]);
}

import type { Clock, NodeId, Random, Time } from '@synod/kernel';
import { showBallot } from '@synod/paxos';
import { multiKeys, multiPaxos, multiRecordCodec } from '@synod/paxos/multi';
import type { Block, Head, MultiOutput, MultiPaxos, MultiProtocol, MultiRecord } from '@synod/paxos/multi';
import { Agreement, History } from '@synod/replica/internal/invariants';
import type { Flight } from '@synod/simulator';
import type { DiskView, Item, Timer } from '../run/records.js';
import { refusal, type Request } from '../run/script.js';
import type { Host, Process, System } from '../run/system.js';
import { commandsOf, MultiNarrator, showCommands } from './multi-narrator.js';

const checks = {
  agreement: 'All servers commit the same block at each height',
  order: 'Commands are applied in one order, each at most once',
};

/** A probe that follows another on the same link within this time only repeats it. */
const repeatMs = 400;

/** The replica's Multi-Paxos without its host: a log of short texts, judged by the simulator's checks of replicas. */
export class MultiPaxosLog implements System<MultiProtocol> {
  readonly #host: Host<MultiProtocol>;
  readonly #agreement = new Agreement();
  readonly #history = new History((problem) => {
    throw new Error(problem);
  });
  /** The leader and the height that each server was last sent by each other one. */
  readonly #news = new Map<string, string>();
  /** When each type of message was last sent on each link. */
  readonly #sentAt = new Map<string, Time>();
  #tickets = 0;

  constructor(host: Host<MultiProtocol>) {
    this.#host = host;
    host.checks.declare(Object.values(checks));
  }

  start(server: NodeId, random: Random, clock: Clock): Process<MultiProtocol> {
    let machine: MultiPaxos;
    const founders = this.#host.servers.map((id) => ({ id, address: id }));
    const options = { self: server, founders, random, wallClock: () => this.#host.simulation.now };
    const state = this.#history.machine(server, clock, random);
    let applied = 0;
    const applyUpTo = (head: Head): void => {
      while (applied < head.height) {
        const block = machine.context.log.block(++applied);
        this.#host.checks.evaluate(checks.agreement, server, () => this.#checkAgreement(server, block));
        this.#host.checks.evaluate(checks.order, server, () => {
          const { height, time, batches } = block;
          for (const [index, batch] of batches.entries()) {
            const position = {
              index: block.index + index + 1,
              height,
              time,
              origin: batch.origin,
              last: index === batches.length - 1,
            };
            // The sequence is the ticket, which tells apart two commands with the same text.
            state.apply(`command ${batch.sequence}`, position);
          }
        });
      }
    };
    return {
      definition: multiPaxos(options, (started) => (machine = started)),
      narrator: new MultiNarrator(server, this.#host.servers.length, () => machine),
      timerOf: () => timerOf(machine),
      observer: { released: (output) => applyUpTo((output as MultiOutput).head) },
      role: () => roleOf(server, machine),
    };
  }

  #checkAgreement(server: NodeId, block: Block): void {
    try {
      this.#agreement.committed(block);
    } catch (cause) {
      throw new Error(
        `${server} has committed ${showCommands(block)} at height ${block.height}, where the command of an earlier request was committed before`,
        { cause },
      );
    }
  }

  /** A heartbeat matters only if it brings news of a leader or of a commit, and a probe only when an election begins. */
  isHeartbeat({ from, to, message }: Flight<MultiProtocol['message']>): boolean {
    const link = `${from} ${to}`;
    switch (message.type) {
      case 'accept':
      case 'heartbeat': {
        const news = `${showBallot(message.ballot)} ${message.sender.height}`;
        const isKnown = this.#news.get(link) === news;
        this.#news.set(link, news);
        return message.type === 'heartbeat' && isKnown;
      }
      case 'probe':
      case 'stance': {
        const key = `${link} ${message.type} ${message.type === 'stance' && message.willing}`;
        const { now } = this.#host.simulation;
        const isRepeat = now - (this.#sentAt.get(key) ?? -Infinity) < repeatMs;
        this.#sentAt.set(key, now);
        return isRepeat;
      }
      default:
        return message.type === 'ack' || message.type === 'introduce' || message.type === 'acquainted';
    }
  }

  inspect(server: NodeId): DiskView {
    const stored = this.#host.simulation.durable(server);
    const read = (key: string): MultiRecord | undefined => {
      const bytes = stored.get(key);
      return bytes && multiRecordCodec.decode(key, bytes);
    };
    const blockAt = (height: number): Block => (read(multiKeys.block(height)) as MultiRecord<'block'>).block;
    const log = read(multiKeys.log) as MultiRecord<'log'> | undefined;
    const height = log?.head.height ?? 0;
    const chain = Array.from({ length: height }, (_, index) => blockAt(index + 1));
    const accepted = log?.accepted && {
      text: `block ${height + 1} under ${showBallot(log.accepted)}`,
      detail: showCommands(blockAt(height + 1)),
    };
    return {
      fields: {
        Promised: log && log.promised.round > 0 ? [{ text: showBallot(log.promised) }] : [],
        Accepted: accepted ? [accepted] : [],
        Chain: chain.map(itemOf),
        Commands: chain.flatMap(commandsOf).map((text) => ({ text })),
      },
      milestone: height > 0 ? `block ${height}` : undefined,
    };
  }

  request(request: Request): void {
    if (request.type !== 'submit') throw refusal(`Multi-Paxos cannot do that: ${request.type}.`);
    const { server } = request;
    const { faults, clients, simulation } = this.#host;
    faults.requireUp(server);
    const command = request.command.trim();
    if (command === '') throw refusal('Type a command first. Any short text will do.');
    const ticket = ++this.#tickets;
    const end = clients.begin(server, command);
    const data = new TextEncoder().encode(command);
    simulation.invoke(server, { type: 'append', ticket, count: 1, hasIds: false, data }, (result) => {
      if (result.type === 'error') return end('unknown', 'failed', result.error.message);
      end('done', 'committed', `committed by block ${result.height}`);
    });
  }
}

function roleOf(server: NodeId, { route }: MultiPaxos): string {
  if (!route) return 'no leader';
  return route.ballot.server === server ? 'leader' : `follows ${route.ballot.server}`;
}

/** A server without an election timeout leads, or asks for votes at each of its ticks. */
function timerOf({ electionTimeoutAt, wakeAt, route }: MultiPaxos): Timer | undefined {
  if (electionTimeoutAt !== undefined) return { purpose: 'election', dueAt: electionTimeoutAt };
  return wakeAt === undefined ? undefined : { purpose: route ? 'heartbeat' : 'election', dueAt: wakeAt };
}

function itemOf(block: Block): Item {
  return { text: `#${block.height}`, detail: `ballot ${showBallot(block.ballot)}: ${showCommands(block)}` };
}

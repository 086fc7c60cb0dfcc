import type { NodeId } from '@synod/kernel';
import type { OperationDraw } from '../draw-schedule.js';
import type { Timed } from '../fault.js';
import { drawIndex } from '../random.js';
import type { StartOptions } from './subject.js';

/** What a client or the erring operator does. `pick`, from 0 to 1, selects one of the servers that are running. */
export type LifecycleOperation =
  | { readonly type: 'write'; readonly pick: number; readonly word: string }
  /** `which`, from 0 to 1, selects one of the acknowledged words. */
  | { readonly type: 'read'; readonly pick: number; readonly which: number }
  /**
   * Stops a server if it runs, and starts it on an empty disk, on one that is restored from the last backup, or on the
   * one that it had at a time. Options that are left out are those with which that disk last ran.
   */
  | {
      readonly type: 'start';
      readonly server: NodeId;
      readonly disk: 'empty' | 'restored' | number;
      readonly options?: Partial<StartOptions>;
    }
  /** `retry` starts a server that is down, as a supervisor does. */
  | { readonly type: 'stop' | 'retry'; readonly server: NodeId }
  | { readonly type: 'back-up'; readonly server: NodeId; readonly founders: readonly NodeId[] }
  | { readonly type: 'replace' | 'remove'; readonly server: NodeId; readonly pick: number };

type Planned = Timed<LifecycleOperation>;

export function drawOperations(draw: OperationDraw, isDynamic: boolean): Planned[] {
  const { random, nodes, scaled, moment } = draw;
  const calls = Array.from({ length: scaled(200) }, (_, i): Planned => {
    const call = { at: moment(), pick: random() };
    return random() < 0.5 ? { ...call, type: 'write', word: `w${i + 1}` } : { ...call, type: 'read', which: random() };
  });
  const retries = Array.from({ length: scaled(20) }, (): Planned => {
    return { at: moment(), type: 'retry', server: nodes[drawIndex(random, nodes.length)]! };
  });
  const errors = Array.from({ length: scaled(2 + drawIndex(random, 8)) }, () => drawError(draw, moment(), isDynamic));
  return [...calls, ...retries, ...errors.flat()];
}

/** One of the things that operators do, mostly on only some of the servers. */
function drawError({ random, nodes }: OperationDraw, at: number, isDynamic: boolean): Planned[] {
  const one = <T>(items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  const spreadMs = one([5, 200, 2_000]);
  const soon = (): number => at + 1 + random() * spreadMs;
  const share = one([0.3, 0.7, 1]);
  const server = one(nodes);
  const some = nodes.filter((node) => node === server || random() < share);
  const rest = nodes.filter((node) => !some.includes(node));
  const founders = isDynamic ? one([nodes, some, [server]]) : nodes;
  const start = (node: NodeId, disk: 'empty' | 'restored' | number, options?: Partial<StartOptions>): Planned => {
    return { at: soon(), type: 'start', server: node, disk, options };
  };
  const founding = (node: NodeId): Partial<StartOptions> => ({
    role: founders.includes(node) ? 'founder' : 'joiner',
    founders,
  });
  const ask = (type: 'replace' | 'remove'): Planned => ({ at: soon() + spreadMs, type, server, pick: random() });
  const stops = one([[], some, nodes]).map((node): Planned => ({ at, type: 'stop', server: node }));
  const role = one<StartOptions['role']>(isDynamic ? ['founder', 'joiner', 'replacement'] : ['founder', 'replacement']);
  const earlier = random() * at;
  const errors: (() => Planned[])[] = [
    () => [...stops, ...some.map((node) => start(node, 'empty', founding(node)))],
    () => [...stops, ...some.map((node) => start(node, 'empty'))],
    () => [...stops, ...some.map((node) => start(node, earlier))],
    () => [
      ...(random() < 0.8 ? [{ at, type: 'back-up', server, founders } as const] : []),
      ...stops,
      ...some.map((node) => start(node, founders.includes(node) ? 'restored' : 'empty', founding(node))),
      ...(random() < 0.7 ? rest.map((node) => start(node, 'empty', founding(node))) : []),
    ],
    () => [start(server, one(['empty', 'restored', at, earlier] as const), { role, founders }), ask('replace')],
    () => [start(server, 'empty', { role: 'replacement' }), ask('replace'), ask('replace')],
    () => [start(server, at, { role: 'joiner', address: `${server}@${Math.floor(at)}` }), ask('replace')],
    () => [ask('remove'), { ...start(server, 'empty', { role: 'joiner' }), at: at + 3 * spreadMs }],
  ];
  return one(isDynamic ? errors : errors.slice(0, -2))();
}

import { SynodError } from '@synod/kernel';
import { drawIndex, nodesUpTo, seededRandom } from '@synod/simulator';
import { Run } from '../src/run/run.js';
import { serverCounts, type Action, type Setup, type SystemName } from '../src/run/script.js';
import { lastFrame } from './reading.js';

interface Options {
  /** How many actions are tried. Those that are refused leave no trace. */
  readonly actions?: number;
  readonly mayLie?: boolean;
  readonly rulesOff?: Setup['rulesOff'];
}

/** A run in which a person tries every kind of action at random. */
export async function randomRun(
  system: SystemName,
  seed: number,
  { actions = 60, mayLie = false, rulesOff }: Options = {},
): Promise<Run> {
  const random = seededRandom(seed, 'person');
  const pick = <T>(items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  const run = new Run({ system, servers: pick(serverCounts), seed, ...(rulesOff && { rulesOff }) });
  const servers = nodesUpTo(run.setup.servers);
  const request = (server: string): Action => {
    const text = pick(['abc', 'é €', '<b>😀</b>', 'x = 1']);
    if (system === 'multi-paxos') return { type: 'submit', server, command: text };
    if (system === 'bank')
      return { type: 'transfer', from: server, to: pick(servers), amount: pick(['10', '60', '130']) };
    const [token, writer] = pick([
      ['101', 'S1'],
      ['102', 'S2'],
    ] as const);
    if (random() < 0.5) return { type: 'read', server, token };
    return { type: 'write', server: writer, token, name: text, low: '1', mid: pick(['1', '5', '9']), high: '25' };
  };
  const draw = (): Action => {
    const server = pick(servers);
    const inFlight = run.recording.messages.slice(-50).filter(({ landedAt }) => landedAt === undefined);
    const chance = random();
    const pending = lastFrame(run).servers.flatMap(({ disk }) => disk.fields.Pending ?? []);
    if (chance < 0.05 && pending.length > 0) return pick(pending).withdrawal!;
    if (chance < 0.35) return request(server);
    if (chance < 0.55 && inFlight.length > 0)
      return { type: pick(['drop', 'delay', 'duplicate'] as const), message: pick(inFlight).id };
    if (chance < 0.65)
      return { type: pick(['crash', 'pause', 'silence', ...(mayLie ? (['lie'] as const) : [])] as const), server };
    if (chance < 0.69) return { type: 'cut', server, peer: pick(servers) };
    if (chance < 0.72) return { type: 'split', group: servers.filter(() => random() < 0.5) };
    if (chance < 0.78) return { type: 'heal' };
    return { type: pick(['restart', 'restart', 'resume', 'unsilence'] as const), server };
  };
  for (let tried = 0; tried < actions; tried++) {
    await run.act(draw()).catch((error: unknown) => {
      if (!(error instanceof SynodError)) throw error;
    });
    await run.advance(run.now + pick([0, 3, 12, 40, 300]));
  }
  return run;
}

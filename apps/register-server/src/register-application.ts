import { compareNatural, quorumSize, SynodError, type NodeId } from '@synod/kernel';
import { registerMachine, subjectOf, type RegisterProtocol } from '@synod/register';
import { systemRandom, type Application, type Instruments, type Recovered } from '@synod/server';
import {
  LoopRegisters,
  registerFingerprint,
  replicationIn,
  SearchPool,
  tokenKey,
  TokenManager,
  type RegisterConfig,
} from '@synod/tokens';
import type { SilenceSubject } from '@synod/transport/server';
import {
  audiblePart,
  CellSizes,
  registerMessageCodec,
  registerService,
  tokenService,
} from '@synod/transport/server/registers';
import { failpointTypes } from './failpoint-types.js';
import { writeInitial } from './initial-writes.js';
import { Adoptions } from './observation/adoptions.js';
import { MembershipEvents } from './observation/membership-events.js';
import { RegisterObserver } from './observation/register-observer.js';
import { checkInitial, type RegisterServerOptions } from './options.js';
import { RegisterHandler } from './register-handler.js';
import { storeConfiguration } from './store-configuration.js';
import { TokenHandler } from './token-handler.js';

/** Plugs registers and tokens into the generic server. */
export function registerApplication(
  { config, maxRange, replacement }: RegisterServerOptions,
  instruments: Instruments,
): Application<RegisterProtocol> {
  const { server: self, metrics, events, members, silence, backlog } = instruments;
  const replicaSetOf = replicationIn(config);
  const adoptions = new Adoptions();
  const sizes = new CellSizes();
  const tokenKeys = new Map(config.tokens.map(({ id }) => [tokenKey(id), id]));
  const gate = new RegisterHandler(instruments, { config, tokens: tokenKeys, adoptions, sizes });
  const pool = new SearchPool({ maxRange });
  checkInitial(config, pool);
  const registers = new LoopRegisters(gate.invokeForTokens);
  const tokens = new TokenManager({ self, scheme: config, registers, pool });
  const ready = async (): Promise<boolean> => (await gate.report()).ready;
  const ending = new AbortController();
  return {
    fingerprint: registerFingerprint(config, pool.maxRange),
    store: storeConfiguration(config),
    definition: sizes.from(
      registerMachine({
        self,
        members: peersOf(self, config),
        replicaSetOf,
        replicaSets: [...config.registers, ...config.tokens],
        replacement,
        random: systemRandom,
        onDisk: (disk) => {
          members.setDisk(disk);
          if (disk.since > 0) tokens.succeeds();
        },
        onReplacements: (replacements) => {
          for (const { node, version, disk, address } of replacements) {
            members.setMember(node, { since: version, disk, address });
          }
        },
      }),
    ),
    codec: registerMessageCodec,
    subjectOf,
    audiblePart,
    silenceKey: (subject) => subjectKey(subject, config),
    failpointTypes,
    door: gate,
    services: [
      registerService(gate, { calls: metrics, silence, backlog }),
      tokenService(new TokenHandler(tokens, gate, instruments), { calls: metrics, silence, backlog }),
    ],
    observer: new RegisterObserver(gate, { adoptions, sizes }, new MembershipEvents(events, ready)),
    async replace({ server: node, disk, address }) {
      const { replacement } = await gate.ask({ type: 'replace', node, disk, address }, 'replaced');
      return { type: 'configuration', version: replacement.version };
    },
    backup: {
      replicaSets: [...new Map([...config.registers, ...config.tokens].map(replicasByName)).values()],
      async isEmpty() {
        const report = await gate.report();
        return !report.ready && report.cells === 0;
      },
    },
    ready,
    progress: (responds) => ({
      hasMajority: replicaSetsOf(self, config).every((set) => set.filter(responds).length >= quorumSize(set.length)),
    }),
    recovered: () => recovered(gate, instruments),
    started: () => void writeInitial(tokens, events, ending.signal),
    close: () => {
      ending.abort();
      return pool.close();
    },
  };
}

async function recovered(gate: RegisterHandler, { server, members: { disk } }: Instruments): Promise<Recovered> {
  const { cells } = await gate.report();
  const waiting = disk?.waits ? `waiting to be accepted as ${server} (disk ${disk.identity}), ` : '';
  return { text: `${waiting}${cells} registers`, fields: { registers: String(cells) } };
}

/** The replica sets that a node belongs to. */
function replicaSetsOf(self: NodeId, { registers, tokens }: RegisterConfig): (readonly NodeId[])[] {
  return [...registers, ...tokens].map(({ replicas }) => replicas).filter((set) => set.includes(self));
}

function replicasByName({ replicas }: { readonly replicas: readonly NodeId[] }): [string, readonly NodeId[]] {
  return [JSON.stringify(replicas), replicas];
}

/** Every node that shares a register with this one, itself included, in natural order. */
function peersOf(self: NodeId, config: RegisterConfig): NodeId[] {
  return [...new Set([self, ...replicaSetsOf(self, config).flat()])].sort(compareNatural);
}

/** The register that a silence is about. Throws `SynodError` `unknown_token` or `unknown_key`. */
function subjectKey({ key, token }: SilenceSubject, config: RegisterConfig): string {
  if (token !== undefined) {
    if (config.tokens.some(({ id }) => id === token)) return tokenKey(token);
    throw new SynodError('unknown_token', `no token ${JSON.stringify(token)} is configured`);
  }
  if (key !== undefined && replicationIn(config)(key)) return key;
  throw new SynodError('unknown_key', `no register ${JSON.stringify(key)} is configured`);
}

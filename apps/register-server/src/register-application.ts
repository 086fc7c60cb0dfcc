import { compareNatural, quorumSize, SynodError, type NodeId } from '@synod/kernel';
import { registerMachine, subjectOf, type RegisterProtocol } from '@synod/register';
import { failpointTypes } from '@synod/register/internal/failpoint-types';
import { numberOf, stageOf, type Layout } from '@synod/register/internal/layouts';
import { RegisterNarrator } from '@synod/register/internal/narrator';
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
import { keysIn, placementOf } from '@synod/tokens/internal/layouts';
import { showValue } from '@synod/tokens/internal/show-value';
import type { SilenceSubject } from '@synod/transport/server';
import {
  audiblePart,
  CellSizes,
  registerMessageCodec,
  registerService,
  tokenService,
} from '@synod/transport/server/registers';
import { writeInitial } from './initial-writes.js';
import { LayoutFinisher } from './layout-finisher.js';
import { LayoutFollower } from './layout-follower.js';
import { Adoptions } from './observation/adoptions.js';
import { MembershipEvents, waitsForLayout } from './observation/membership-events.js';
import { RegisterObserver } from './observation/register-observer.js';
import { checkInitial, type RegisterServerOptions } from './options.js';
import { PeerAddresses } from './peer-addresses.js';
import { RegisterHandler } from './register-handler.js';
import { storeConfiguration } from './store-configuration.js';
import { TokenHandler } from './token-handler.js';

/** Plugs registers and tokens into the generic server. */
export function registerApplication(
  { config: file, maxRange, replacement, links }: RegisterServerOptions,
  instruments: Instruments,
): Application<RegisterProtocol> {
  const { server: self, metrics, events, members, silence, backlog } = instruments;
  /** The file, with the keys of the latest layout. */
  let config = file;
  let layout: Layout | undefined;
  const adoptions = new Adoptions();
  const sizes = new CellSizes();
  const narrator = new RegisterNarrator(self, showValue);
  const pool = new SearchPool({ maxRange });
  const fingerprint = registerFingerprint(file, pool.maxRange);
  const follower = new LayoutFollower(instruments, file.id, fingerprint);
  const gate = new RegisterHandler(instruments, { config, adoptions, sizes, maxRange: pool.maxRange, follower });
  const finisher = new LayoutFinisher(instruments, follower, gate);
  const addresses = new PeerAddresses(members);
  checkInitial(config, pool);
  const registers = new LoopRegisters(gate.invokeForTokens);
  const tokens = new TokenManager({ self, scheme: config, registers, pool });
  const ready = async (): Promise<boolean> => (await gate.report()).ready;
  const isMoved = (): boolean => (members.disk?.since ?? 0) > 0;
  // `--replacement` also makes a new node wait that cannot reach the cluster.
  const isNewNode = (): boolean => !replacement || follower.isNewNode;
  const ending = new AbortController();
  const tokenHandler = new TokenHandler(tokens, gate, instruments);
  let isStarted = false;
  const onLayout = (next: Layout): void => {
    const isNews = stageOf(next) !== stageOf(layout);
    [layout, config] = [next, { ...file, ...keysIn(next, file) }];
    members.setFingerprint(next.fingerprints[0]!);
    addresses.setLayout(next);
    gate.setKeys(config);
    tokens.setTokens(
      config.tokens,
      new Set(config.tokens.filter((_, i) => next.tokens[i]!.isHandedOver).map(({ id }) => id)),
    );
    tokenHandler.refresh();
    if (isStarted) finisher.follow(next);
    if (!isNews) return;
    reportLayout(next, instruments);
    if (isStarted && !next.previous) setImmediate(() => void writeInitial(tokens, events, ending.signal));
  };
  let fetching: Promise<unknown> | undefined;
  return {
    fingerprint,
    // The peers may have been down when this node started with the file of a layout that it has missed.
    explainFingerprint(_theirs, peer) {
      if (isStarted && !layout) {
        fetching ??= follower
          .fetch()
          .then(() => follower.fetched && gate.changeLayout({ learn: follower.fetched }))
          .catch(() => {})
          .finally(() => (fetching = undefined));
      }
      return `${self} runs with a different configuration than ${peer}`;
    },
    store: storeConfiguration(config),
    async beforeRecovery(access) {
      follower.open(access);
      if (links !== 'none') await follower.fetch();
    },
    definition: sizes.from(
      registerMachine({
        self,
        members: peersOf(self, config),
        replicaSetOf: replicationIn(file),
        replicaSets: [...config.registers, ...config.tokens],
        replacement,
        layouts: {
          first: { ...placementOf(file), fingerprints: [fingerprint] },
          get fetched() {
            return follower.fetched;
          },
          get isNewNode() {
            return follower.isNewNode;
          },
          onLayout,
        },
        random: systemRandom,
        witness: narrator,
        onDisk: (disk) => {
          members.setDisk(disk);
          if (disk.since > 0) tokens.succeeds();
        },
        onReplacements: (replacements) => addresses.setReplacements(replacements),
      }),
    ),
    codec: registerMessageCodec,
    subjectOf,
    narrator,
    audiblePart,
    silenceKey: (subject) => subjectKey(subject, config),
    failpointTypes,
    door: gate,
    services: [
      registerService(gate, { calls: metrics, silence, backlog }),
      tokenService(tokenHandler, { calls: metrics, silence, backlog }),
    ],
    observer: new RegisterObserver(gate, { adoptions, sizes }, new MembershipEvents(events, ready, isMoved, isNewNode)),
    async replace({ server: node, disk, address }) {
      const { replacement } = await gate.ask({ type: 'replace', node, disk, address }, 'replaced');
      return { type: 'configuration', version: replacement.version };
    },
    backup: {
      get replicaSets() {
        return [...new Map([...config.registers, ...config.tokens].map(replicasByName)).values()];
      },
      get fingerprint() {
        return layout ? `${layout.fingerprints[0]} layout ${numberOf(layout)}` : fingerprint;
      },
      async barrier() {
        if (layout?.previous)
          throw new SynodError('not_ready', 'the layout is changing: wait until `synod status` shows no warning');
      },
      async isEmpty() {
        const report = await gate.report();
        return !report.ready && report.cells === 0;
      },
    },
    ready,
    async progress(responds) {
      const { layoutChange, cells } = await gate.report();
      const number = layout ? numberOf(layout) : 0;
      const warnings = {
        sealed: `layout ${number} is not open yet, so the keys that move are paused: ${finisher.obstacle}`,
        copying: `it is still copying the keys of layout ${number}, and holds ${cells} so far`,
      };
      return {
        hasMajority: replicaSetsOf(self, config).every((set) => set.filter(responds).length >= quorumSize(set.length)),
        whyNotAdmitted: members.disk?.waits && isNewNode() ? `${self} is a new node, and ${waitsForLayout}` : undefined,
        warning: layoutChange && warnings[layoutChange],
        layout: { number, isChanging: layoutChange !== undefined },
      };
    },
    recovered: () => recovered(gate, instruments, isNewNode()),
    started() {
      isStarted = true;
      if (layout) finisher.follow(layout);
      void writeInitial(tokens, events, ending.signal);
    },
    close: () => {
      ending.abort();
      finisher.close();
      return pool.close();
    },
  };
}

function reportLayout(layout: Layout, { server, events }: Instruments): void {
  const number = String(numberOf(layout));
  const isRemoved = !layout.previous && !layout.nodes.some(({ id }) => id === server);
  const state = layout.previous ? 'is chosen, and the keys that move are sealed' : 'is in force';
  const message = `layout ${number} ${state}${isRemoved ? `; ${server} is not part of it, and can be stopped` : ''}`;
  events.add(isRemoved ? 'warn' : 'info', layout.previous ? 'layout-sealed' : 'layout-opened', message, {
    layout: number,
  });
}

async function recovered(gate: RegisterHandler, instruments: Instruments, isNewNode: boolean): Promise<Recovered> {
  const { server, members } = instruments;
  const { cells } = await gate.report();
  const awaited = isNewNode ? `for a layout that lists ${server}` : `to be accepted as ${server}`;
  const waiting = members.disk?.waits ? `waiting ${awaited} (disk ${members.disk.identity}), ` : '';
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

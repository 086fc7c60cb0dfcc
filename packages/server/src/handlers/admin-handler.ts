import { addressPattern } from '@synod/cluster/vocabulary';
import { SynodError, type NodeId } from '@synod/kernel';
import type {
  AdminBackend,
  BackupPage,
  Failpoint,
  FailpointState,
  LinkFaults,
  PeerLinks,
  Replaced,
  Replacement,
  SilenceOrder,
  Silences,
  SilenceSubject,
} from '@synod/rpc/server';
import type { Application } from '../application.js';
import type { Backups } from '../backups.js';
import type { Members } from '../members.js';
import type { Failpoints } from '../failpoints.js';
import type { ServedProtocol } from '../served-protocol.js';

/**
 * Implements the admin service, through which operators and tests control links, inject faults, replace servers and
 * take backups.
 */
export class AdminHandler<P extends ServedProtocol> implements AdminBackend {
  readonly #links: PeerLinks<P['message']>;
  readonly #failpoints: Failpoints<P>;
  readonly #silence: Silences;
  readonly #silenceKey: Application<P>['silenceKey'];
  readonly #replace: Application<P>['replace'];
  readonly #members: Members;
  readonly #backups: Backups<P>;
  readonly #stop: () => void;

  constructor(options: {
    links: PeerLinks<P['message']>;
    failpoints: Failpoints<P>;
    silence: Silences;
    application: Pick<Application<P>, 'silenceKey' | 'replace'>;
    members: Members;
    backups: Backups<P>;
    stop: () => void;
  }) {
    this.#links = options.links;
    this.#failpoints = options.failpoints;
    this.#silence = options.silence;
    this.#silenceKey = options.application.silenceKey;
    this.#replace = options.application.replace;
    this.#members = options.members;
    this.#backups = options.backups;
    this.#stop = options.stop;
  }

  setLinks(peers: readonly NodeId[] | undefined): void {
    this.#links.setLinks(peers ?? 'all');
  }

  connect(peers: readonly NodeId[]): void {
    this.#links.switchLinks(peers, true);
  }

  disconnect(peers: readonly NodeId[]): void {
    this.#links.switchLinks(peers, false);
  }

  setFaults(faults: LinkFaults): void {
    this.#links.setFaults(faults);
  }

  setFailpoint(failpoint: Failpoint): void {
    this.#failpoints.set(failpoint);
  }

  failpoints(): readonly FailpointState[] {
    return this.#failpoints.states();
  }

  silence({ phase, afterMs, ...subject }: SilenceOrder): void {
    if (phase !== undefined && !this.#silenceKey) throw noRegisters('phases');
    this.#silence.set({ key: this.#keyOf(subject), phase, afterMs });
  }

  unsilence(subject: SilenceSubject): void {
    this.#silence.lift(this.#keyOf(subject));
  }

  async replace(replacement: Replacement): Promise<Replaced> {
    if (!this.#replace) throw new SynodError('invalid_argument', 'this kind of server cannot be replaced');
    const { server, address } = replacement;
    if (!addressPattern.test(address)) {
      const example = 'for example 127.0.0.1:7001';
      throw new SynodError('invalid_argument', `address: ${JSON.stringify(address)} is not host:port, ${example}`);
    }
    const other = this.#members.addresses.find((member) => member.address === address && member.id !== server);
    if (other) throw new SynodError('invalid_argument', `address: ${address} already belongs to ${other.id}`);
    this.#refuseRunning(replacement);
    return this.#replace(replacement);
  }

  /**
   * Refuses to replace a running server, because the replacement stops it, and the writes that it acknowledges until
   * then would be lost. A server that has just died may count as running for a moment.
   */
  #refuseRunning({ server, disk }: Replacement): void {
    const running = this.#links.diskOf(server);
    if (running === undefined || running === disk) return;
    throw new SynodError('unavailable', `${server} is still running on disk ${running}: stop it permanently first`);
  }

  backup(fromKey: string): AsyncIterable<BackupPage> {
    return this.#backups.pages(fromKey);
  }

  shutdown(): void {
    this.#stop();
  }

  #keyOf(subject: SilenceSubject): string | undefined {
    if (subject.key === undefined && subject.token === undefined) return undefined;
    if (!this.#silenceKey) throw noRegisters(subject.token === undefined ? 'registers' : 'tokens');
    return this.#silenceKey(subject);
  }
}

function noRegisters(what: string): SynodError {
  return new SynodError('invalid_argument', `this server has no ${what}: only the whole server can be silenced`);
}

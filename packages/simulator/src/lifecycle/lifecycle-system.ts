import { historyRecord, invariant, SynodError, type NodeId, type Protocol, type Time } from '@synod/kernel';
import type { DiskImage } from '../disk-image.js';
import { Disturbances } from '../disturbances.js';
import { drawSchedule, withEnoughFaults } from '../draw-schedule.js';
import { countExcuse } from '../excuses.js';
import { faultKinds, forgetfulFaults } from '../fault.js';
import type { Schedule } from '../schedule.js';
import { Simulation, type Probe } from '../simulation.js';
import type { RunningSystem, System } from '../system.js';
import { Histories } from './histories.js';
import { drawOperations, type LifecycleOperation } from './plan.js';
import type { LifecycleSubject, Records, StartOptions } from './subject.js';

/** The codes with which a server may refuse to run on a disk. */
export const refusals = ['config', 'disk_lost', 'disk_cut', 'removed', 'replaced'];
/** A server that has a majority answers within this many virtual ms. */
const patienceMs = 3_000;
/** How long a disturbance may go on delaying calls after its end: links must come up, and leaders be elected. */
const aftermathMs = 3_000;

const tooFewDisks = 'the operator has left a history without a certain majority';
const noWords = 'no word was acknowledged, so no history is known';

/**
 * Runs a system under an operator who errs: founds again under the same name, starts any server with any options and any
 * disk that it ever had, restores only some servers, and moves addresses. No history may lose a word, apply one twice or
 * mix with another. A call may go unanswered only for a cause among the faults and the errors. At the end each history gets its
 * disks back, and must serve without one that it can spare, or beside one disk with another cluster id.
 */
export function lifecycleSystem<P extends Protocol>(subject: LifecycleSubject<P>): System {
  const system: System<LifecycleOperation> = {
    name: `${subject.name}-lifecycle`,
    // The operator takes the disks away.
    survives: faultKinds.filter((kind) => !forgetfulFaults.includes(kind)),
    operations: ['write', 'read', 'start', 'stop', 'retry', 'back-up', 'replace', 'remove'],
    messages: [],
    answers: ['written', 'found', 'not found', 'refused', 'served again', 'served beside another'],
    ceilings: { [tooFewDisks]: { atMost: 0.2, per: 'seed' }, [noWords]: { atMost: 0.08, per: 'seed' } },
    subjectOf: (message) => subject.subjectOf(message),
    plan(seed, options = {}) {
      const limits = { founders: subject.isDynamic ? [5, 3, 1, 2][seed % 4]! : 99 };
      const schedule = drawSchedule(system, seed, options, limits, (draw) => drawOperations(draw, subject.isDynamic));
      return options.faults ? schedule : withEnoughFaults(schedule);
    },
    start: (schedule, probe) => new Run(subject, schedule, probe),
  };
  return system;
}

interface Disk {
  readonly node: NodeId;
  /** As it was last unmounted. */
  image: DiskImage;
  options: StartOptions;
  /** It has recorded that a later disk has taken its place. */
  isSuperseded?: boolean;
}

class Run<P extends Protocol> implements RunningSystem<LifecycleOperation> {
  readonly simulation: Simulation<P>;
  readonly answers: Record<string, number> = {};
  readonly #servers: ReturnType<LifecycleSubject<P>['create']>;
  readonly #histories = new Histories();
  readonly #disturbances = new Disturbances();
  /** All disks, oldest first. */
  readonly #disks: Disk[] = [];
  /** Which disk each node has had since when, the present one first. */
  readonly #mounts = new Map<NodeId, { readonly disk: Disk; readonly at: Time }[]>();
  readonly #beganAt: Time;
  #backup: { readonly records: Records; readonly words: readonly string[] } | undefined;
  #backups = 0;
  #lastWords = 0;

  constructor(subject: LifecycleSubject<P>, { seed, nodes, network, disk, limits }: Schedule, probe?: Probe) {
    const simulation = new Simulation<P>({
      ...{ seed, nodes, network, disk, probe },
      disturbances: this.#disturbances,
      definition: (node, random, clock) => this.#servers.define(node, this.#diskAt(node).options, random, clock),
      observer: (node) => ({
        stepped: (...step) => this.#servers.observer(node).stepped?.(...step),
        released: (...step) => this.#servers.observer(node).released?.(...step),
      }),
      expected: (error, node) => {
        if (!(error instanceof SynodError && refusals.includes(error.code))) return false;
        const disk = this.#diskAt(node);
        disk.isSuperseded ||= error.code === 'disk_cut' && this.#disks.findLast((each) => each.node === node) !== disk;
        return this.#count('refused');
      },
    });
    this.simulation = simulation;
    this.#servers = subject.create({
      nodes,
      simulation,
      holds: (node, word, place) => this.#histories.holds(this.#diskAt(node).image.name, word, place),
    });
    const founders = nodes.slice(0, limits['founders']);
    for (const node of nodes) {
      const role = founders.includes(node) ? 'founder' : 'joiner';
      this.#start(this.#newDisk(node, new Map(), { role, founders, address: node }));
    }
    this.#histories.found(founders.map((node) => this.#diskAt(node).image.name));
    simulation.run({ for: 1_000 });
    this.#beganAt = simulation.now;
  }

  allows(): boolean {
    return true;
  }

  operate(operation: LifecycleOperation): boolean {
    const { simulation } = this;
    const running = simulation.nodes.filter((node) => simulation.isUp(node));
    const picked = 'pick' in operation ? running[Math.floor(operation.pick * running.length)] : undefined;
    if (operation.type === 'start') this.#startOn(operation);
    else if (operation.type === 'stop') this.#stop(operation.server);
    else if (operation.type === 'back-up') this.#backUp(operation.server, operation.founders);
    else if (operation.type === 'retry' && !running.includes(operation.server)) simulation.restart(operation.server);
    if (picked === undefined) return true; // a client that finds no server has made its attempt too
    if (operation.type === 'write') this.#write(picked, operation.word);
    if (operation.type === 'remove') this.#servers.remove?.(picked, operation.server);
    if (operation.type === 'replace') {
      this.#servers.replace(picked, operation.server, this.#diskAt(operation.server).options);
    }
    if (operation.type === 'read') {
      const words = [...this.#histories.acknowledged.keys()];
      if (words.length > 0) this.#read(picked, words[Math.floor(Math.sqrt(operation.which) * words.length)]!);
    }
    return true;
  }

  settle(): void {
    const histories = this.#histories;
    this.simulation.run({ for: 7_000 }); // the operator's last steps may come after the faults
    histories.check();
    if (histories.acknowledged.size === 0) countExcuse(this.answers, noWords);
    for (const history of new Set([...histories.acknowledged.values()].map((disk) => histories.historyOf(disk)))) {
      this.#serveAgain(history);
      histories.check();
    }
  }

  describe(node: NodeId): string[] {
    const { image, options } = this.#diskAt(node);
    const { founding } = historyRecord.decode(this.simulation.durable(node).get(historyRecord.key));
    return [`disk ${image.name}, started as a ${options.role}`, `founding ${founding[0] ?? 'none'}`];
  }

  /** Gives a history its last disks. If it can spare a server, that gets a disk with another cluster id, or never returns. */
  #serveAgain(member: string): void {
    const { simulation } = this;
    const histories = this.#histories;
    for (const node of simulation.nodes) this.#stop(node);
    simulation.run({ for: 2_000 }); // real links lose what is in flight when a process ends
    const history = histories.historyOf(member);
    const isOwn = ({ image }: Disk): boolean => histories.historyOf(image.name) === history;
    const own = new Map(
      this.#disks.filter((disk) => isOwn(disk) && !disk.isSuperseded).map((disk) => [disk.node, disk]),
    );
    const serverWithout = (absent: NodeId | undefined): NodeId | undefined => {
      const disks = [...own].filter(([node]) => node !== absent);
      return this.#servers.serverAmong(new Map(disks.map(([node, disk]) => [node, this.#recordsOf(disk)])));
    };
    const other = this.#disks.find(
      (disk) => !isOwn(disk) && histories.isPlaced(disk.image.name) && serverWithout(disk.node),
    );
    const absent = other?.node ?? [...own.keys()].find((node) => serverWithout(node));
    const server = serverWithout(absent);
    if (server === undefined) return countExcuse(this.answers, tooFewDisks);
    if (absent !== undefined) own.delete(absent);
    if (other) own.set(other.node, other);
    for (const disk of own.values()) this.#start(disk);
    const words = histories.wordsOf(history);
    for (const word of new Set([words[0]!, words.at(-1)!])) {
      this.#demand(server, (done) => this.#read(server, word, done));
    }
    this.#demand(server, (done) => this.#write(server, `last${++this.#lastWords}`, done));
    this.#count(other ? 'served beside another' : 'served again');
  }

  /** Repeats a call until it succeeds. */
  #demand(server: NodeId, call: (done: () => void) => void): void {
    const { simulation } = this;
    let isDone = false;
    for (const end = simulation.now + 60_000; !isDone; simulation.run({ for: 500 })) {
      if (simulation.now > end || !simulation.isUp(server)) {
        throw simulation.violation(`the history of ${this.#diskAt(server).image.name} does not serve on its own disks`);
      }
      call(() => (isDone = true));
    }
  }

  #write(node: NodeId, word: string, done?: () => void): void {
    const { name } = this.#diskAt(node).image;
    const answered = this.#expectAnswer(node, `the write of ${word}`);
    this.#servers.write(node, word, () => {
      answered();
      this.#histories.acknowledged.set(word, name);
      this.#count('written');
      done?.();
    });
  }

  #read(node: NodeId, word: string, done?: () => void): void {
    const { name } = this.#diskAt(node).image;
    const answered = this.#expectAnswer(node, `a read of ${word}`);
    this.#servers.read(node, word, () => {
      answered();
      this.#count(this.#histories.read(name, word) ? 'found' : 'not found');
      done?.();
    });
  }

  /** Returns what the answer to a call must call in time, unless the call has a cause to fail. */
  #expectAnswer(node: NodeId, call: string): () => void {
    const since = this.simulation.now - aftermathMs;
    // A disk that is admitted only after the call may refuse it.
    if (!this.#hadToServe(node, since)) return () => {};
    let isAnswered = false;
    this.simulation.after(patienceMs, () => {
      invariant(isAnswered || !this.#hadToServe(node, since), `${call} at ${node} fails without a cause`);
    });
    return () => (isAnswered = true);
  }

  /** Whether nothing has disturbed the running servers since then, and those of the node's history are its majority. */
  #hadToServe(node: NodeId, since: Time): boolean {
    const { simulation } = this;
    const disturbances = this.#disturbances;
    const running = simulation.nodes.filter((each) => simulation.isUp(each));
    if (!running.includes(node) || simulation.nodes.some((each) => disturbances.hasStopped(each, since))) return false;
    if (!running.every((a) => running.every((b) => disturbances.areConnected(a, b, since)))) return false;
    const historyAt = (each: NodeId): string => this.#histories.historyOf(this.#diskAt(each).image.name);
    const peers = running.filter((each) => each !== node && historyAt(each) === historyAt(node));
    // If several servers must serve, the subject names the first.
    const disks = new Map([node, ...peers].map((each) => [each, simulation.durable(each)]));
    return this.#servers.serverAmong(disks) === node;
  }

  #backUp(node: NodeId, founders: readonly NodeId[]): void {
    const records = this.#servers.restore(this.simulation.durable(node), founders);
    if (!records) return;
    const generation = new TextEncoder().encode(String(++this.#backups).padStart(16, '0'));
    const words = this.#servers.wordsIn(records);
    this.#backup = { records: new Map([...records, [historyRecord.generationKey, generation]]), words };
    this.#histories.backUp(words);
  }

  #startOn({ server, disk: which, options }: Extract<LifecycleOperation, { type: 'start' }>): void {
    const backup = which === 'restored' ? this.#backup : undefined;
    const mounts = this.#mounts.get(server)!;
    const disk =
      typeof which === 'number'
        ? mounts.find(({ at }) => at <= this.#beganAt + which)!.disk
        : this.#newDisk(server, backup?.records ?? new Map(), mounts[0]!.disk.options);
    if (backup) this.#histories.restore(disk.image.name, backup.words);
    this.#stop(server);
    const before = disk.options;
    disk.options = { ...before, ...options };
    this.#start(disk);
    if (!this.simulation.isUp(server)) disk.options = before; // they were refused
  }

  #newDisk(node: NodeId, records: Records, options: StartOptions): Disk {
    const name = `${node}/${this.#disks.length + 1}`;
    const image = { name, records, number: Math.min(records.size, 1), heard: new Map(), cut: false };
    this.#disks.push({ node, image, options });
    return this.#disks.at(-1)!;
  }

  /** The node must be down. */
  #start(disk: Disk): void {
    const { simulation } = this;
    const { node } = disk;
    const mounts = this.#mounts.get(node) ?? [];
    if (mounts[0]) mounts[0].disk.image = simulation.disk(node).image();
    this.#mounts.set(node, [{ disk, at: simulation.now }, ...mounts]);
    simulation.loseDisk(node, disk.image);
    simulation.restart(node);
  }

  #stop(node: NodeId): void {
    if (this.simulation.isUp(node)) this.simulation.crash(node);
  }

  #diskAt(node: NodeId): Disk {
    return this.#mounts.get(node)![0]!.disk;
  }

  #recordsOf(disk: Disk): Records {
    return this.#diskAt(disk.node) === disk ? this.simulation.durable(disk.node) : disk.image.records;
  }

  #count(answer: string): true {
    this.answers[answer] = (this.answers[answer] ?? 0) + 1;
    return true;
  }
}

import { SynodError, cachedNow, type NodeId } from '@synod/kernel';
import { Backoff } from './backoff.js';
import { choose, type Chooser } from '../routing/choose.js';
import { isSilent } from './hedging.js';
import type { Effect, OperationState } from './operation-state.js';
import { isOfServer } from '../routing/reconnecting-session.js';
import { isMisdirected, isTimeout, mayTryAgain } from './retry.js';
import type { Routes } from '../routing/routes.js';
import type { ServerLink } from '../routing/server-link.js';
import { isRefusal } from '../routing/server-health.js';
import type { Timed } from './timer-wheel.js';
import { tooLate } from './too-late.js';
import type { OperationContext } from './traffic.js';
import { begin, end, noTries, withdraw, type Tries, type Try } from './tries.js';

/** Limits the redirects of one operation, because servers that disagree on the layout would redirect it for ever. */
const maxRedirects = 3;
/** A change that waits this long for a connection goes to another eligible server, if there is one. */
const connectMs = 1_000;
/** A server without a majority refuses after 2 s; this leaves room for a busy one. */
const refusalMs = 4_000;

const noReplicas: readonly NodeId[] = [];
const trying: OperationState = { name: 'trying' };
const settled: OperationState = { name: 'settled' };

/**
 * Routes and retries one register or token operation until it completes or times out. Reads are retried freely, even
 * while another try is in flight. A change is retried if it certainly did not happen, and with `retryIndefinite` also if
 * its outcome is unknown. `OperationState` has the states and their transitions. Times are those of `performance.now()`.
 */
export class Operation<Command, Outcome> implements Timed, Chooser {
  due = 0;
  before: Timed | undefined;
  after: Timed | undefined;
  replicas: readonly NodeId[] = noReplicas;
  readonly #call: OperationContext<Command, Outcome>;
  readonly #command: Command;
  readonly #number: number;
  readonly #isRead: boolean;
  #state: OperationState = trying;
  #effect: Effect = 'none';
  #tries: Tries = noTries;
  /** The index among the eligible servers where the next try starts; undefined before the first. */
  #place: number | undefined;
  /** The routes that the last try used. */
  #routes: Routes | undefined;
  #failures = 0;
  #redirects = 0;
  #backoff: Backoff | undefined;
  /** When to check whether a try in flight takes too long, if such a check is planned. */
  #lookAt: number | undefined;
  /** The retryable error to report if the operation times out. */
  #problem: SynodError | undefined;

  /** `number` is the operation's index within its call. */
  constructor(call: OperationContext<Command, Outcome>, command: Command, number: number) {
    this.#call = call;
    this.#command = command;
    this.#number = number;
    this.#isRead = call.traffic.isRead(command);
  }

  start(now: number): void {
    this.#attempt(now);
    this.#arm();
  }

  /** Ends the operation with `cancelled`. */
  giveUp(why: string): void {
    if (this.#withdrawAll()) this.#effect = 'unknown';
    this.#settle(new SynodError('cancelled', why, { definite: this.#isDefinite }));
  }

  onDue(): void {
    const now = performance.now();
    if (now >= this.#call.deadline.end) return this.#timeUp(now);
    if (this.#state.name === 'backingOff' && now >= this.#state.until) {
      this.#enter(trying);
      this.#attempt(now);
    } else if (this.#lookAt !== undefined && now >= this.#lookAt) {
      if (this.#isRead) this.#lookAtRead(now);
      else this.#lookAtChange(now);
    }
    this.#arm();
  }

  get busy(): Tries {
    return this.#tries;
  }

  passOver(link: ServerLink, now: number): void {
    // For a token, the probe reads the token's register, so that the server starts no search.
    const key = this.#call.traffic.keyOf(this.#command);
    link.registers.probe({ type: 'read', key }, now, this.replicas);
  }

  /** Chooses a server and sends a try to it. `late` is an earlier try of this read that is still unanswered. */
  #attempt(now: number, late?: Try): void {
    const { core, traffic } = this.#call;
    this.#routes = core.layout.routes;
    if (!this.#routes) return this.#renewLayout();
    const access = traffic.access(this.#routes, this.#command);
    const rejection = access ? undefined : traffic.rejection(this.#command);
    if (rejection) return this.#settle(rejection);
    // The key or token may have been added since the layout was fetched.
    if (!access) return this.#redirect(traffic.unknown(this.#command), 1);
    this.replicas = access.readers;
    const nodes = this.#isRead ? access.readers : access.writers;
    const place = choose(nodes, this.#place ?? core.placeIn(nodes), core.servers, this, now);
    const link = core.servers.at(nodes[place] ?? '');
    if (link && late && !core.hedging.allows(late.link.health, late.sentAt, link.health, now)) return;
    if (link) {
      late?.link.health.failed(now);
      this.#place = place + 1;
      this.#send(link, nodes.length, now, this.#mustCheck(link, now));
    } else if (this.#tries.length === 0) {
      this.#redirect(new SynodError('unknown_server', `no address is known for ${nodes.join(' or ')}`), 1);
    }
  }

  /**
   * Whether to send a read before this change, to check a server that recently had no majority. If that server left the
   * change unanswered, its outcome would be unknown, while a failed read is harmless. A read that may be slow, such as
   * a token's, is only worth it if the deadline is near and the refusal is recent.
   */
  #mustCheck({ health }: ServerLink, now: number): boolean {
    const refusal = this.#isRead ? undefined : health.refusal(this.replicas);
    if (!refusal) return false;
    const { traffic, deadline } = this.#call;
    if (!traffic.isBrief && (deadline.end - now > refusalMs || now - refusal.at > refusalMs)) return false;
    this.#problem ??= new SynodError(
      refusal.error.code,
      'the server is not ready or has no majority; nothing was sent',
    );
    return true;
  }

  #send(link: ServerLink, candidates: number, now: number, isCheck: boolean): void {
    const { core, traffic, deadline } = this.#call;
    if (this.#effect === 'refused' && !deadline.allowsRetry(now)) return this.#enter({ name: 'outOfTime' });
    this.#enter(trying);
    this.#tries = begin(this.#tries, link, now, core.hedging);
    const sent = this.#tries.at(-1)!;
    if (this.#isRead) this.#lookAt = now + this.#lookMs;
    else this.#lookAt = candidates > 1 ? now + connectMs : undefined;
    sent.isCheck = isCheck;
    const command = isCheck ? traffic.asRead(this.#command) : this.#command;
    sent.submission = traffic.session(link).submit(command, (result) => this.#answered(sent, result, candidates));
  }

  #answered(sent: Try, result: Outcome | SynodError, candidates: number): void {
    const { core } = this.#call;
    const { link } = sent;
    const now = cachedNow();
    this.#tries = end(this.#tries, sent, core.hedging);
    if (isOfServer(result)) link.health.answered(now, sent.sentAt);
    link.health.served(this.replicas, result, now);
    if (sent.isCheck) this.#checked(link, result, candidates, now);
    else if (!(result instanceof SynodError)) return this.#settle(result);
    else if (isMisdirected(result)) this.#redirect(result, maxRedirects, link);
    else {
      if (!this.#isRead && this.#effect === 'none' && isRefusal(result)) this.#effect = 'refused';
      this.#failed(result, candidates, now);
    }
    this.#arm();
  }

  /** Handles the result of the read that checked a server. The change follows, unless the server still cannot serve. */
  #checked(link: ServerLink, result: Outcome | SynodError, candidates: number, now: number): void {
    if (result instanceof SynodError && (isRefusal(result) || !isOfServer(result))) {
      const code = isRefusal(result) ? result.code : 'unavailable';
      return this.#failed(new SynodError(code, result.message, { cause: result }), candidates, now);
    }
    if (this.#effect === 'none') this.#problem = undefined;
    this.#send(link, candidates, now, false);
  }

  #failed(error: SynodError, candidates: number, now: number): void {
    if (this.#isSettled) return;
    if (!error.definite) this.#effect = 'unknown';
    const asked = { isRead: this.#isRead, repeatable: this.#call.retryIndefinite };
    if (!mayTryAgain(error, asked)) return this.#settle(error);
    // `no_quorum` is more informative than a later `unavailable` from another server.
    const hidesNoQuorum = error.code === 'unavailable' && error.definite && this.#problem?.code === 'no_quorum';
    // A lookup of the layout that times out says less than an earlier failure, such as a proxy's answer.
    const hidesCause = error.code === 'unavailable' && isTimeout(error) && this.#problem?.code === 'unavailable';
    if (!hidesNoQuorum && !hidesCause) this.#problem = error;
    this.#failures++;
    // Tries each candidate once before it backs off.
    if (this.#failures % candidates > 0) return this.#attempt(now);
    // The layout may have changed, so that other servers now hold these keys.
    this.#call.core.layout.refresh(now);
    if (!this.#backoff) {
      this.#backoff = new Backoff();
      this.#backoff.next();
    }
    this.#enter({ name: 'backingOff', until: now + this.#backoff.next() });
  }

  /** Refreshes the layout and retries, because the server was the wrong one or none is known. */
  #redirect(error: SynodError, limit: number, refusedBy?: ServerLink): void {
    if (this.#redirects >= limit) return this.#settle(error);
    this.#redirects++;
    // The other tries of a hedged read followed the same layout. Their refusals must not use up the redirects.
    if (this.#isRead) this.#withdrawAll();
    this.#renewLayout(refusedBy);
  }

  #renewLayout(refusedBy?: ServerLink): void {
    this.#enter({ name: 'awaitingLayout' });
    this.#call.core.layout.renew(
      this.#routes,
      (problem) => {
        if (this.#isSettled) return;
        this.#enter(trying);
        const now = performance.now();
        if (problem === undefined) this.#attempt(now);
        else if (problem instanceof SynodError) this.#failed(problem, 1, now);
        else throw problem;
        this.#arm();
      },
      refusedBy,
    );
  }

  /** Handles a read that has been in flight for too long. */
  #lookAtRead(now: number): void {
    const { traffic } = this.#call;
    this.#lookAt = now + this.#lookMs;
    const oldest = this.#tries[0];
    const newest = this.#tries.at(-1);
    if (!oldest || !newest) return;
    if (this.#watchSearches(newest, now) === 'wait') return;
    const { health } = oldest.link;
    if (traffic.isBrief && isSilent(health, oldest.sentAt, now)) {
      this.#withdraw(oldest);
      health.failed(now);
      this.#attempt(now);
    } else {
      this.#attempt(now, newest);
    }
  }

  /**
   * The time between two checks of a read in flight. A read that may search is checked twice as often: the first check
   * asks the server whether it is searching, and the second may move on to another server.
   */
  get #lookMs(): number {
    const { core, traffic } = this.#call;
    return traffic.watchSearch ? core.hedging.waitLimitMs / 2 : core.hedging.waitLimitMs;
  }

  /**
   * Decides whether a read keeps waiting or moves on to another server. It waits while a server is searching, because a
   * second server would only repeat that work.
   */
  #watchSearches(newest: Try, now: number): 'wait' | 'move on' {
    const { watchSearch } = this.#call.traffic;
    if (!watchSearch) return 'move on';
    for (const { search } of this.#tries) search?.poll(now);
    if (!newest.search) {
      newest.search = watchSearch(newest.link, this.#command, () => this.#leaveSearchTo(newest));
      return 'wait';
    }
    return this.#tries.some(({ search }) => search?.isSearching(now)) ? 'wait' : 'move on';
  }

  /**
   * Withdraws the other tries once a server has shown that it is searching, which ends their searches. An earlier try
   * that is known to be searching too is kept, because it is further along.
   */
  #leaveSearchTo(searching: Try): void {
    searching.link.health.answered(performance.now());
    for (const other of this.#tries) {
      const isAhead = other.sentAt < searching.sentAt && other.search?.numbers !== undefined;
      if (other !== searching && !isAhead) this.#withdraw(other);
    }
  }

  /** Handles a change that has waited for `connectMs`. If its session is not open yet, it can go to another server. */
  #lookAtChange(now: number): void {
    this.#lookAt = undefined;
    const waiting = this.#tries[0];
    if (!waiting || this.#call.traffic.session(waiting.link).isOpen) return;
    const definite = !this.#withdraw(waiting);
    waiting.link.health.failed(now);
    const message = `${waiting.link.address} did not accept the connection in time`;
    this.#failed(new SynodError('unavailable', message, { definite }), 2, now);
  }

  #timeUp(now: number): void {
    const searched = this.#tries.find(({ search }) => search?.isSearching(now))?.search?.numbers;
    for (const { link } of this.#tries) link.health.failed(now);
    this.#call.core.layout.refresh(now);
    const sent = this.#withdrawAll();
    if (sent) this.#effect = 'unknown';
    const { traffic, deadline } = this.#call;
    const what = traffic.describe(this.#command);
    const { timeoutMs } = deadline;
    this.#settle(tooLate({ what, timeoutMs, sent, isDefinite: this.#isDefinite, problem: this.#problem, searched }));
  }

  #settle(result: Outcome | SynodError): void {
    if (this.#isSettled) return;
    this.#enter(settled);
    this.#call.core.wheel.clear(this);
    this.#withdrawAll();
    this.#call.settled(this.#number, result instanceof SynodError ? this.#withCertainty(result) : result);
  }

  /** Returns whether the try may have reached its server. */
  #withdraw(withdrawn: Try): boolean {
    this.#tries = end(this.#tries, withdrawn, this.#call.core.hedging);
    return withdraw(withdrawn);
  }

  /** Returns whether any try may have reached its server. */
  #withdrawAll(): boolean {
    let sent = false;
    for (const one of this.#tries) sent = this.#withdraw(one) || sent;
    return sent;
  }

  /**
   * A read changes nothing. A change that was sent and not answered may have happened, whatever a later try returned.
   */
  get #isDefinite(): boolean {
    return this.#isRead || this.#effect !== 'unknown';
  }

  #withCertainty(error: SynodError): SynodError {
    const definite = this.#isDefinite;
    if (error.definite === definite) return error;
    const before = definite ? '' : ', but an earlier attempt was sent and may have taken effect';
    return new SynodError(error.code, `${error.message}${before}`, { definite, cause: error });
  }

  get #isSettled(): boolean {
    return this.#state.name === 'settled';
  }

  /** `settled` is final, so that no callback that comes late can answer the caller again. */
  #enter(next: OperationState): void {
    if (!this.#isSettled) this.#state = next;
  }

  #arm(): void {
    if (this.#isSettled) return;
    let at = this.#call.deadline.end;
    if (this.#state.name === 'backingOff') at = Math.min(at, this.#state.until);
    if (this.#lookAt !== undefined) at = Math.min(at, this.#lookAt);
    this.#call.core.wheel.set(this, at);
  }
}

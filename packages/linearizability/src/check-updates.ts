import { textOf } from './appended-texts.js';
import { nameOf, type Counterexample } from './counterexample.js';
import type { SearchLimits, Verdict } from './model.js';
import { compareInstants, endOf, observedBy, precedes, type Instant, type Operation, type Value } from './operation.js';
import { registerCalls } from './register-model.js';
import { search, Search } from './search.js';
import { shrink } from './shrink.js';
import { show } from './timeline.js';

const stepsPerPart = 100_000;

/** Whether an operation changed the register, may have changed it, or shows what it held. */
export function matters({ f, outcome, mismatch }: Operation): boolean {
  return outcome === 'ok' || (outcome === 'info' ? f !== 'read' : mismatch === true);
}

/**
 * Decides a register with `cas` or `append` by searching for an order. All `operations` matter.
 *
 * To find a counterexample it leaves operations out, but puts back, with weaker demands, those that may have produced a value which the rest
 * observe. An order that explains the whole also explains such a part, so a violated part proves the whole violated.
 */
export function checkUpdates(
  operations: readonly Operation[],
  initial: Value,
  limits: SearchLimits,
): { readonly verdict: Verdict; readonly counterexample: Counterexample | undefined } {
  const deadline = performance.now() + (limits.maxMs ?? Infinity);
  const whole = new Search(...registerCalls(operations, initial));
  const verdict = whole.run(limits);
  if (verdict === 'linearizable' || (verdict === 'unknown' && performance.now() > deadline))
    return { verdict, counterexample: undefined };

  const sourcesOf = sourceFinder(operations);
  const support = (some: readonly Operation[]) => {
    const own = new Set(some);
    return [...new Set(some.flatMap(sourcesOf))].filter((it) => !own.has(it));
  };
  // A part can be much harder to decide than the whole. Such a part is not worth the wait.
  const maxSteps = Math.min(limits.maxSteps ?? Infinity, stepsPerPart);
  const isViolated = (some: readonly Operation[]) =>
    search(...registerCalls([...some, ...support(some).map(weaken)], initial), { ...limits, maxSteps }) === 'violated';

  // Violations are nearly always local, so this also finds those for which the whole search ran out of steps.
  const part = partsAround(operations, whole.reached).find(isViolated);
  if (!part && verdict === 'unknown') return { verdict, counterexample: undefined };
  // A cas brings along the writes of the value that it expected, so try without those first.
  const all = part ?? operations;
  const simpler = [all.filter(({ f }) => f !== 'cas'), all.filter(({ f, outcome }) => f !== 'cas' || outcome === 'ok')];
  const core = shrink(simpler.find(isViolated) ?? all, isViolated, (some, from, to) => some.toSpliced(from, to - from));
  return { verdict: 'violated', counterexample: describe(core, support(core), initial) };
}

/** Ever more operations around an instant. First without mismatches, which need every write near them and make a counterexample large. */
function partsAround(operations: readonly Operation[], instant: Instant): Operation[][] {
  const sorted = operations.toSorted((a, b) => compareInstants(a.start, b.start));
  const middle = sorted.findLastIndex(({ start }) => start <= instant);
  const parts = [8, 32, 128, 512].map((reach) => sorted.slice(Math.max(0, middle - reach), middle + reach));
  const definite = parts.map((part) => part.filter(({ mismatch }) => !mismatch));
  const stuck = operations.filter(({ end }) => end === instant);
  return [stuck, ...definite, ...parts.filter((part, i) => part.length > definite[i]!.length)];
}

/** A `cas` without its comparison; an append that may happen at any time, or never. */
function weaken(operation: Operation): Operation {
  if (operation.f === 'append') return { ...operation, outcome: 'info', start: 0, end: undefined };
  return { ...operation, f: 'write', expected: undefined };
}

/** Returns a function that lists every operation which may have produced what a given one observed. */
function sourceFinder(operations: readonly Operation[]): (observer: Operation) => readonly Operation[] {
  const updates = operations.filter(({ f, mismatch }) => f !== 'read' && !mismatch);
  const overwrites = updates.filter(({ f, outcome }) => f !== 'append' && outcome === 'ok');
  const appends = updates.some(({ f }) => f === 'append');
  const known = new Map<Operation, readonly Operation[]>();

  function find(observer: Operation): readonly Operation[] {
    const observed = observedBy(observer);
    if (observed === undefined) return [];
    // Whatever ended before this instant was overwritten before the observer began.
    let horizon: Instant = -1;
    for (const it of overwrites) if (it.start > horizon && precedes(it, observer)) horizon = it.start;
    const isVisible = (it: Operation) => endOf(it) >= horizon && !precedes(observer, it);
    if (observer.mismatch) return updates.filter((it) => isVisible(it) && (appends || it.value !== observed));

    const text = appends && typeof observed === 'string' ? observed : undefined;
    const fitting = updates.filter(({ f, value }) =>
      f === 'append' ? text?.includes(value as string) : value === observed || text?.startsWith(textOf(value)),
    );
    const sources = fitting.filter((it) => it !== observer && (it.f === 'append' || isVisible(it)));
    // The proof does not need a write that was overwritten or came too late, but a reader would ask where the value came from.
    const overwritten = fitting.filter((it) => it.f !== 'append' && endOf(it) < horizon);
    if (overwritten.length > 0) return [...sources, overwritten.reduce((a, b) => (endOf(b) > endOf(a) ? b : a))];
    const late = fitting.filter((it) => precedes(observer, it));
    return sources.length > 0 || late.length === 0 ? sources : [late.reduce((a, b) => (b.start < a.start ? b : a))];
  }
  return (observer) => known.get(observer) ?? known.set(observer, find(observer)).get(observer)!;
}

function describe(core: readonly Operation[], support: readonly Operation[], initial: Value): Counterexample {
  const operations = [...core, ...support.filter(({ f }) => f !== 'append')];
  const hidden = support.length + core.length - operations.length;
  const appends = hidden > 0 || core.some(({ f }) => f === 'append');
  const updates = operations.filter(({ f, mismatch }) => f !== 'read' && !mismatch);
  const observers = core.filter((it) => observedBy(it) !== undefined);

  function finding(observer: Operation): string {
    const observed = observedBy(observer)!;
    const written = updates.filter((it) => it !== observer).map(({ value }) => value);
    if (observer.mismatch) return `a value other than ${show(observed)}`;
    if (observed === initial) return `${show(observed)}, the initial value`;
    if (!appends || typeof observed !== 'string')
      return `${show(observed)}${written.includes(observed) ? '' : ', which nobody wrote'}`;
    const text = showEnd(observed);
    if (written.length > 0) return `${text}, ${partsIn(observed, written.map(textOf))}`;
    return observers.length > 1 ? text : `${text}, which the appends cannot produce`;
  }

  const reasons = observers.map((it) => {
    if (it.f === 'read') return `process ${it.process} read ${finding(it)}`;
    return `${nameOf(it)} ${it.outcome === 'info' ? 'can only have happened if it found' : 'found'} ${finding(it)}`;
  });
  reasons.push('no order of these operations explains that');
  if (hidden > 0) reasons.push(`not drawn: other appends whose text was observed (${hidden})`);
  return { operations, reasons };
}

/** Texts that grow by appends differ at their ends. */
function showEnd(text: string): string {
  return JSON.stringify(text.length > 60 ? `…${text.slice(-59)}` : text);
}

/** Such as `with "b" before "a", and without "c"`. */
function partsIn(text: string, parts: readonly string[]): string {
  const distinct = [...new Set(parts)];
  const present = distinct.filter((it) => text.includes(it)).sort((a, b) => text.indexOf(a) - text.indexOf(b));
  const absent = distinct.filter((it) => !text.includes(it));
  return [
    ...(present.length > 0 ? [`with ${present.map(show).join(' before ')}`] : []),
    ...(absent.length > 0 ? [`without ${absent.map(show).join(' or ')}`] : []),
  ].join(', and ');
}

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
  const core = shrink(part ?? operations, isViolated, (all, from, to) => all.toSpliced(from, to - from));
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
  const hidden = support.filter(({ f }) => f === 'append');
  const all = [...operations, ...hidden];
  const observers = core.filter((it) => observedBy(it) !== undefined);
  const reasons = observers.map((it) => `${nameOf(it)} ${demandOf(it, all, operations, initial)}`);
  reasons.push('no order of these operations satisfies that');
  if (hidden.length > 0) reasons.push(`not drawn: other appends whose text was observed (${hidden.length})`);
  return { operations, reasons };
}

/** What an operation says about the register. Of a text made by appends, it names the parts that are drawn. */
function demandOf(observer: Operation, all: Operation[], drawn: Operation[], initial: Value): string {
  const observed = observedBy(observer)!;
  if (observer.mismatch) return `found a value other than ${show(observed)}`;
  const found = observer.outcome === 'info' ? 'can only have happened if it found' : 'found';
  const isUpdate = (it: Operation) => it !== observer && it.f !== 'read' && !it.mismatch;
  if (observed === initial) return `${found} ${show(observed)}, the initial value`;
  if (typeof observed !== 'string' || !all.some(({ f }) => f === 'append')) {
    const written = all.some((it) => isUpdate(it) && it.value === observed);
    return `${found} ${show(observed)}${written ? '' : ', which nobody wrote'}`;
  }
  const parts = [...new Set(drawn.filter(isUpdate).map(({ value }) => textOf(value)))];
  const present = parts.filter((it) => observed.includes(it)).sort((a, b) => observed.indexOf(a) - observed.indexOf(b));
  const absent = parts.filter((it) => !observed.includes(it));
  const clauses = [
    ...(present.length > 0 ? [`with ${present.map(show).join(' before ')}`] : []),
    ...(absent.length > 0 ? [`without ${absent.map(show).join(' or ')}`] : []),
  ];
  if (clauses.length === 0) return `${found} ${JSON.stringify(observed)}, which the appends cannot produce`;
  return `${found} a text ${clauses.join(', and ')}`;
}

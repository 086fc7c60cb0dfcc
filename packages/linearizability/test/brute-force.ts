import { precedes, type Operation, type Value } from '../src/operation.js';

/** Linearizability by its definition: every order of every choice of what happened. For a handful of operations. */
export function bruteForce(operations: readonly Operation[], initial: Value): boolean {
  const happened = operations.filter(({ outcome, mismatch }) => outcome === 'ok' || mismatch);
  const maybe = operations.filter(({ f, outcome }) => f !== 'read' && outcome === 'info');
  for (let choice = 0; choice < 2 ** maybe.length; choice++) {
    const chosen = [...happened, ...maybe.filter((_, i) => (choice >> i) & 1)];
    if (someOrder(chosen, [], (order) => explains(order, initial))) return true;
  }
  return false;
}

function someOrder<T>(rest: readonly T[], order: readonly T[], holds: (order: readonly T[]) => boolean): boolean {
  if (rest.length === 0) return holds(order);
  return rest.some((it, i) => someOrder(rest.toSpliced(i, 1), [...order, it], holds));
}

function explains(order: readonly Operation[], initial: Value): boolean {
  let state = initial;
  for (const [i, operation] of order.entries()) {
    if (order.slice(i + 1).some((later) => precedes(later, operation))) return false;
    const { f, value, expected, mismatch = false } = operation;
    if (f === 'read' && value !== state) return false;
    if (f === 'cas' && (expected !== state) !== mismatch) return false;
    if (f === 'append') state = `${state ?? ''}${value}`;
    else if (!mismatch) state = value;
  }
  return true;
}

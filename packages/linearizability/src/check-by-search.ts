import type { Counterexample } from './counterexample.js';
import type { SearchLimits, Verdict, Call, Model } from './model.js';
import type { Operation, Value } from './operation.js';
import { search } from './search.js';
import { shrink } from './shrink.js';

/** Decides one register by searching for an order. `operations` are decisive, and every value read was written. */
export function checkBySearch(
  operations: readonly Operation[],
  initial: Value,
  limits: SearchLimits,
): { readonly verdict: Verdict; readonly counterexample: Counterexample | undefined } {
  const model = registerModel(initial);
  const decide = (some: readonly Operation[]) => search(model, some.map(registerCall), limits);
  const verdict = decide(operations);
  if (verdict !== 'violated') return { verdict, counterexample: undefined };
  return {
    verdict,
    counterexample: {
      operations: shrink(operations, (some) => decide(some) === 'violated'),
      reasons: ['no order of these operations explains what was read'],
    },
  };
}

type Request = Pick<Operation, 'f' | 'value'>;

/** One register: a read returns what was written last. */
function registerModel(initial: Value): Model<Value, Request, Value> {
  return {
    init: () => initial,
    step: (state, { f, value }, result) => {
      if (f === 'write') return { state: value };
      return result === undefined || result === state ? { state } : undefined;
    },
    identify: (state) => JSON.stringify(state),
  };
}

/** A read or write of a register as the search takes it. */
function registerCall({ f, value, start, end }: Operation): Call<Request, Value> {
  return { input: { f, value }, start, returned: end === undefined ? undefined : { result: value, end } };
}

import { AppendedTexts, textOf } from './appended-texts.js';
import type { Call, Model } from './model.js';
import { observedBy, type Operation, type Value } from './operation.js';

/** Stands for every value that no operation observes, and that no append can turn into an observed one. */
const unobserved = Symbol('unobserved');
type Content = Value | typeof unobserved;

interface State {
  readonly content: Content;
  /** An operation of unknown outcome came last. A write may not follow, because then that operation need not have happened. */
  readonly tentative: boolean;
}

interface Request {
  readonly f: Operation['f'] | 'mismatch';
  readonly value: Content;
  readonly expected: Content;
}

/**
 * A register with `read`, `write`, `cas` and `append`, and these operations as calls on it. Each of them is `ok`, may have changed the
 * register, or is a `mismatch`.
 */
export function registerCalls(
  operations: readonly Operation[],
  initial: Value,
): [Model<State, Request, true>, Call<Request, true>[]] {
  const observed = new Set(operations.map(observedBy));
  const texts = operations.some(({ f }) => f === 'append') ? new AppendedTexts(operations, initial) : undefined;
  const reduce = (value: Value) => (observed.has(value) || texts?.hasPrefix(textOf(value)) ? value : unobserved);
  // Only a mismatch can show that a value was there which nobody observed.
  const hasMismatch = operations.some(({ mismatch }) => mismatch);
  const names = new Map<Content, number>();
  const name = (content: Content) => names.get(content) ?? names.set(content, names.size).size - 1;

  // The search recognises interchangeable calls by the identity of their input.
  const requests = new Map<string, Request>();
  const calls = operations.map(({ f, value, expected = null, mismatch, start, end }) => {
    const request: Request = { f: mismatch ? 'mismatch' : f, value: f === 'append' ? value : reduce(value), expected };
    const id = `${request.f} ${name(request.value)} ${name(expected)}`;
    if (!requests.has(id)) requests.set(id, request);
    return {
      input: requests.get(id)!,
      start,
      returned: end === undefined ? undefined : { result: true as const, end },
    };
  });
  const unknown = [...new Set(calls.filter(({ returned }) => !returned).map(({ input }) => input))];
  const unconditional = unknown.filter(({ f }) => f !== 'cas');
  const byExpected = new Map<Content, Request[]>();
  for (const it of unknown)
    if (it.f === 'cas') byExpected.set(it.expected, [...(byExpected.get(it.expected) ?? []), it]);

  /** The content after a request; undefined if the register would not answer so. */
  function apply({ content, tentative }: State, { f, value, expected }: Request): Content | undefined {
    switch (f) {
      case 'read':
        return content === value ? content : undefined;
      case 'mismatch':
        return content === expected ? undefined : content;
      case 'write':
        return tentative ? undefined : value;
      case 'cas':
        return content === expected ? value : undefined;
      case 'append': {
        const text = content === unobserved ? undefined : textOf(content);
        if ((texts!.extendedBy(value as string) ?? text) !== text) return undefined;
        return text === undefined ? unobserved : reduce(text + (value as string));
      }
    }
  }

  const model: Model<State, Request, true> = {
    init: () => ({ content: reduce(initial), tentative: false }),
    step(state, request, returned) {
      const content = apply(state, request);
      if (content === undefined || (!returned && content === unobserved && !hasMismatch)) return undefined;
      return { state: { content, tentative: !returned } };
    },
    identify: ({ content, tentative }) => `${name(content)}${tentative ? '?' : ''}`,
    candidates: ({ content }) => byExpected.get(content)?.concat(unconditional) ?? unconditional,
    isHarmless({ content }, { f, value }) {
      if (f === 'append') return content === unobserved && !hasMismatch && texts!.isUnseen(value as string);
      return f === 'read' || f === 'mismatch';
    },
  };

  return [model, calls];
}

import type { Feed, News } from '@synod/tui';
import type { Interpreter } from '../menu/interpreter.js';
import type { System } from '../menu/known-names.js';

/** The pause between two lookups. It bounds their cost while blocks keep coming. */
const pauseMs = 250;

/**
 * Makes the interpreter learn new names whenever a feed shows that there may be some. The terminal UI checks a line
 * before it is run, and would refuse a token or an account that another client has added.
 */
export function withLearning(feed: Feed, interpreter: Pick<Interpreter, 'learn'>): Feed {
  return {
    start(deliver) {
      const due = new Set<System>();
      let isLearning = false;
      const timer = setInterval(() => {
        if (isLearning || due.size === 0) return;
        isLearning = true;
        const lookups = [...due].map((system) => interpreter.learn(system));
        due.clear();
        void Promise.allSettled(lookups).then(() => (isLearning = false));
      }, pauseMs);
      const stop = feed.start((inputs) => {
        for (const { news } of inputs) {
          const system = systemOf(news);
          if (system) due.add(system);
        }
        deliver(inputs);
      });
      return () => {
        clearInterval(timer);
        stop();
      };
    },
    want: (want) => feed.want(want),
  };
}

/** The system whose names may have changed. No server is asked for accounts unless its chain has grown. */
function systemOf({ type }: News): System | undefined {
  if (type === 'layout') return 'registers';
  return type === 'ledger-report' ? 'ledger' : undefined;
}

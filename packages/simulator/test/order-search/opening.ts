// A scripted beginning, which leads the servers to a situation that a search could not reach within its bounds, and a walk
// only rarely. Its steps are judged like all others. The messages that it has delivered or lost never arrive again.
import assert from 'node:assert/strict';
import type { Protocol } from '@synod/kernel';
import { typeOf, type Delivery, type Model, type Script, type Step } from './model.js';
import type { Run } from './run.js';

export interface Opening<P extends Protocol> {
  readonly steps: Step<P>[];
  /** The messages that may still arrive. */
  readonly inFlight: Delivery<P>[];
}

/** Plays the model's opening in a run that has just started. */
export function playOpening<P extends Protocol, History, Event>(
  model: Model<P, History, Event>,
  run: Run<P, History, Event>,
): Opening<P> {
  const steps: Step<P>[] = [];
  const inFlight = [...run.network];
  const take = (step: Step<P>): void => {
    const sentBefore = run.network.length;
    steps.push(step);
    run.take(step);
    inFlight.push(...run.network.slice(sentBefore));
    if (run.servers.get(step.server)!.localSteps.some(({ kind }) => kind === 'own message')) {
      take({ kind: 'own message', server: step.server });
    }
  };
  const deliverFirst = (isWanted: (delivery: Delivery<P>) => boolean): boolean => {
    const place = inFlight.findIndex(isWanted);
    if (place >= 0) take(inFlight.splice(place, 1)[0]!);
    return place >= 0;
  };
  const script: Script = {
    call(server, name) {
      const client = model.clients.findIndex((each) => each.server === server && each.name === name);
      take({ kind: 'call', server, client });
    },
    deliver(type, from, to) {
      const isWanted = (sent: Delivery<P>): boolean =>
        sent.from === from && sent.server === to && typeOf(model, sent) === type;
      assert.ok(deliverFirst(isWanted), `the opening expects ${type} from ${from} to ${to}`);
    },
    settle(...servers) {
      while (deliverFirst(({ from, server }) => servers.includes(from) && servers.includes(server)));
    },
    loseAll: () => void inFlight.splice(0),
    loseDisk: (server) => take({ kind: 'new disk', server }),
    loseLink: (server, peer) => take({ kind: 'link down', server, peer }),
  };
  model.opening?.(script);
  return { steps, inFlight };
}

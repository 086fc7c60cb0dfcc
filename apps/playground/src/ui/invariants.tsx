import type { ReactNode } from 'react';
import { showCount } from '../run/script.js';
import { Icon } from './controls.js';
import type { ViewProps } from './view.js';

/** The simulator's checks, and how they stand at the moment that is shown. */
export function Invariants({ view: { frame } }: ViewProps): ReactNode {
  const { checks, violation } = frame;
  return (
    <section className="panel form invariants" aria-label="Invariants">
      <header>
        <h2>Invariants</h2>
        <span>{violation ? 'one is broken' : 'checked at every step'}</span>
      </header>
      <ul>
        {checks.map(({ name, count }) => {
          const isBroken = violation?.check === name;
          return (
            <li key={name} className={isBroken ? 'broken' : undefined} title={`Evaluated ${showCount(count)} times`}>
              <span role="img" aria-label={isBroken ? 'broken:' : 'holds:'}>
                <Icon name={isBroken ? 'cross' : 'check'} />
              </span>
              {name}
            </li>
          );
        })}
      </ul>
    </section>
  );
}

import type { Ceiling } from '@synod/simulator/internal/excuses';

/** The reasons for which a simulation may skip a fault or a check, each with a limit on its average count per seed. */
export const ledgerCeilings = {
  'a fault would leave no majority of the disks': { atMost: 1.3, per: 'seed' },
  'peers could not detect an outdated disk': { atMost: 1.7, per: 'seed' },
  'no surviving account has money': { atMost: 0.03, per: 'seed' },
  'a server still fetches the blocks that it has skipped': { atMost: 0.15, per: 'seed' },
} as const satisfies Record<string, Ceiling>;

export type Excuse = keyof typeof ledgerCeilings;

import { commonRunOptionNames } from '@synod/cluster/internal/option-names';

/** The names of `RunOptions`, in a module of their own, so that options can be checked without loading a server. */
export const runOptionNames = { ...commonRunOptionNames, failpoints: true, links: true } as const;

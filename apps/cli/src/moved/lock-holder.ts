// The released entry point `@synod/cli/lock-holder`.
import '@synod/lab/lock-holder';

export type { HolderOptions } from '@synod/lab/internal/torture';

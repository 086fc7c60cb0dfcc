// The released entry point `@synod/cli/seed-worker`.
import '@synod/lab/seed-worker';

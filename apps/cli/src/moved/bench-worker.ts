// The released entry point `@synod/cli/bench-worker`.
import '@synod/lab/bench-worker';

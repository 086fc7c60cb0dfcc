// The released entry point `@synod/cli/replica-host`.
import '@synod/lab/replica-host';

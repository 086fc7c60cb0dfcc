// The released entry point `@synod/cli/lock-holder`.
import '@synod/lab/lock-holder';

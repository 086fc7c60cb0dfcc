import { commandLine, shellWord } from '@synod/kernel/internal/command-line';

/** The flags with which a command reached the ledger. A suggested command needs the same ones. */
const connectionFlags = ['connect', 'config', 'ca', 'cert', 'key'] as const;

export type ConnectionFlags = Readonly<Partial<Record<(typeof connectionFlags)[number], string>>>;

interface NamedTransfer {
  readonly id: string;
  readonly from: string;
  readonly to: string;
}

/** What follows from a pending transfer, and the commands that end it. */
export function queueNote({ id, from }: NamedTransfer, flags: ConnectionFlags): string {
  return [
    `It will be paid when ${from} has the money for it and for all before it. Later transfers of ${from} wait behind it.`,
    `  to list the queue: ${accountCommand('pending', [from], flags)}`,
    `  to take it back:   ${accountCommand('withdraw', [from, id], flags)}`,
  ].join('\n');
}

/** Why the receiver of an executed transfer does not have the money yet. */
export function creditNote({ id, to }: NamedTransfer): string {
  return [
    `The balance of ${to} changes only when a block holds this transfer.`,
    `  to commit it now:     repeat the command with ${repeatFlags(id)} --durability committed`,
    '  to commit on a timer: start synod-paxos-server with --commit-interval-ms',
  ].join('\n');
}

/** The flags that make a command repeat a transfer, instead of paying again. */
export function repeatFlags(id: string): string {
  return `--id ${shellWord(id)}`;
}

/** A command line that can be pasted into a POSIX shell. */
function accountCommand(name: string, args: readonly string[], flags: ConnectionFlags): string {
  const options = connectionFlags.flatMap((flag) => {
    const value = flags[flag];
    return value ? [`--${flag}`, value] : [];
  });
  return commandLine(['synod', 'account', name], args, options);
}

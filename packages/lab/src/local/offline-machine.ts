import { join } from 'node:path';
import { Recovery, SynodError, type Machine, type MachineDefinition, type Protocol } from '@synod/kernel';
import { Inspection } from '@synod/storage';

/**
 * Runs commands on the state machine of a stopped server, recovered from a copy of its data directory. The results, one
 * for each command, are those that the running server would give. Rejects with `SynodError` if there is no store.
 */
export async function askOffline<P extends Protocol>(
  directory: string,
  definition: MachineDefinition<P>,
  commands: readonly P['command'][],
): Promise<P['result'][]> {
  const store = await Inspection.open(join(directory, 'store'));
  try {
    const recovery = new Recovery({ definition, storage: store, clock: { now: () => 0 } });
    for await (const [key, bytes] of store.scan(definition.live)) recovery.take(key, bytes);
    const machine = recovery.machine();
    return commands.map((command) => ask(machine, command));
  } finally {
    await store.close();
  }
}

function ask<P extends Protocol>(machine: Machine<P>, command: P['command']): P['result'] {
  const output = machine.step({ kind: 'invoke', id: 1, command }, 0);
  const answer = output.complete[0];
  if (!answer) throw new SynodError('internal', 'an offline state machine must respond synchronously');
  return answer.result;
}

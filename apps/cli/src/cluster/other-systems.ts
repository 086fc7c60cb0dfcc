import { SynodError } from '@synod/kernel';
import { ServerConnection } from '@synod/transport/client';

type Command = 'apply' | 'repair';

const timeoutMs = 2_000;

/** The systems that have no layouts, by the start of the name of their service. */
const systems = [
  {
    service: 'synod.replica.',
    name: 'a replica or a key-value store',
    advice: 'Its members change with `synod cluster add`, `remove` and `replace`',
  },
  { service: 'synod.ledger.', name: 'a ledger', advice: 'Its servers can only be replaced: `synod cluster replace`' },
];

/** Rejects with `SynodError` `invalid_argument` if one of the servers says that it runs no registers. */
export async function refuseOtherSystems(addresses: readonly string[], command: Command): Promise<void> {
  await Promise.all(addresses.map((address) => refuseOtherSystem(address, command)));
}

async function refuseOtherSystem(address: string, command: Command): Promise<void> {
  const connection = new ServerConnection(address);
  const description = await connection.node.describe({ timeoutMs }).catch(() => undefined);
  connection.close();
  const system = systems.find(({ service }) => description?.services.some((name) => name.startsWith(service)));
  if (!system) return;
  const problem = `\`synod cluster ${command}\` is for registers and tokens, but ${address} is a server of ${system.name}`;
  const advice = command === 'apply' ? system.advice : 'Its servers catch up by themselves';
  throw new SynodError('invalid_argument', `${problem}. ${advice}`);
}

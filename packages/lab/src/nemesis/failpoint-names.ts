import { failpointTypes as ledgerTypes } from '@synod/ledger/internal/failpoint-types';
import { failpointTypes as registerTypes } from '@synod/register/internal/failpoint-types';
import { failpointNames } from '@synod/server';

/** The failpoints of `synod-paxos-server`: `accept:after-write` and so on, in natural order. */
export const ledgerFailpoints: readonly string[] = failpointNames(ledgerTypes);

/** The failpoints of `synod-register-server`: `ack:after-write` and so on, in natural order. */
export const registerFailpoints: readonly string[] = failpointNames(registerTypes);

import { readTransactionFile } from '@synod/ledger/file';
import { Interpreter } from '../src/shell/menu/interpreter.js';
import { LedgerOperator } from '../src/shell/menu/ledger-operator.js';
import { Operator } from '../src/shell/menu/operator.js';
import { RegisterOperator } from '../src/shell/menu/register-operator.js';
import type { Processes } from '../src/shell/menu/server-commands.js';
import type { PlayObserver } from '../src/shell/play/played-transfer.js';
import { Player } from '../src/shell/play/player.js';
import { FakeLedger } from './fake-ledger.js';
import { FakeRegisters } from './fake-registers.js';

const file = '1,"(S1, S2, 5) ; (S2, S3, 5)","[S1, S2, S3]"\n2,"(S1, S2, 5)","[S1, S2]"\n';

export interface FakeOperatorOptions {
  /** Acts as if the servers were started elsewhere: no processes and no file. */
  readonly isElsewhere?: boolean;
  readonly observer?: PlayObserver;
}

/** The menu commands on a fake ledger and fake registers. */
export class FakeOperator {
  readonly ledger = new FakeLedger();
  readonly registers = new FakeRegisters();
  readonly interpreter: Interpreter;

  constructor({ isElsewhere = false, observer = {} }: FakeOperatorOptions = {}) {
    const { ledger, registers } = this;
    const sets = readTransactionFile(file, { servers: ledger.servers, accounts: ledger.homes });
    const player = isElsewhere ? undefined : new Player(ledger, sets, { short: 'queue', concurrent: false, observer });
    this.interpreter = new Interpreter(
      new Operator({
        ledger: new LedgerOperator({ cluster: ledger, player, processes: isElsewhere ? undefined : processes(ledger) }),
        registers: new RegisterOperator({
          cluster: registers,
          processes: isElsewhere ? undefined : processes(registers),
        }),
      }),
    );
  }

  close(): void {
    for (const { board, client } of [this.ledger, this.registers]) {
      board.close();
      client.close();
    }
  }
}

function processes({ down }: { readonly down: Set<string> }): Processes {
  return {
    crash: async (server) => void down.add(server),
    restart: async (server) => void down.delete(server),
  };
}

import { cachedNow } from '@synod/kernel';
import type { LedgerCommand, LedgerProtocol, LedgerResult, LedgerStatus, ServerReport } from '@synod/ledger';
import { RequestGate } from '@synod/server';
import type { LedgerBackend } from '@synod/transport/server/ledger';

/** Handles the ledger's client requests: passes them to the machine, times transfers and builds the status report. */
export class LedgerHandler extends RequestGate<LedgerProtocol> implements LedgerBackend {
  override invoke(command: LedgerCommand, done: (result: LedgerResult) => void): void {
    if (command.type !== 'transfer') return super.invoke(command, done);
    const arrived = cachedNow();
    super.invoke(command, (result) => {
      if (result.type === 'outcome') {
        const { id, status } = result.outcome;
        const { metrics } = this.instruments;
        const ms = cachedNow() - arrived;
        metrics.decided(id, status, ms);
        for (const part of command.others ?? []) metrics.decided(part.id, status, ms);
      }
      done(result);
    });
  }

  async status(): Promise<LedgerStatus> {
    return (await this.ask({ type: 'status' }, 'status')).status;
  }

  async report(): Promise<ServerReport> {
    const [status, { own, totals }] = await Promise.all([this.status(), this.ask({ type: 'own' }, 'own')]);
    const { requests, writes, loopDelayMs } = this.instruments.metrics.report({ recent: 0 });
    return {
      status,
      own,
      ...(totals && { totals }),
      performance: {
        transfersPerSecond: requests.perSecond,
        p50Ms: requests.p50Ms,
        p99Ms: requests.p99Ms,
        writes,
        loopDelayMs,
      },
    };
  }
}

import { invariant, SynodError, type CallObserver } from '@synod/kernel';
import type { RegisterResult } from '@synod/register';
import { rightsOf } from '@synod/rpc/internal/access/rights';
import { inPages } from '@synod/rpc/internal/encoding/pages';
import {
  protobufPackage,
  RegisterServiceService,
  type CellsResponse,
  type RegisterServiceServer,
} from '@synod/rpc/internal/gen/synod/register/v1/register_service';
import type { ChangeLayoutResponse } from '@synod/rpc/internal/gen/synod/register/v1/layout';
import type { GrpcService } from '@synod/rpc/internal/host/grpc-service';
import { fail, paged, unary } from '@synod/rpc/internal/host/handlers';
import { ask } from '@synod/rpc/internal/node/ask';
import { StatusFeed } from '@synod/rpc/internal/node/status-feed';
import { Backlog } from '@synod/rpc/internal/session/backlog';
import type { SessionCall } from '@synod/rpc/internal/session/session-server';
import { Sessions } from '@synod/rpc/internal/session/sessions';
import { never, type Muting } from '@synod/rpc/internal/silence/topic';
import { checkKey } from '@synod/rpc/internal/encoding/name-checks';
import { demandKey } from './key-rights.js';
import { readNumbered, readStep, writeState, type LayoutStep } from './layout-wire.js';
import { registerSession } from './register-session-frames.js';
import { writeCell, writeKeyedCell } from './register-types.js';
import type { OperationAnswer, OperationOutcome, RegisterOperation } from './operation.js';
import { RegisterAdmission } from './register-admission.js';
import type { RegisterBackend } from './register-backend.js';
import type { RegisterReport } from './register-report.js';
import { readOperation, writeRead, writeWritten } from './register-wire.js';
import { writeLayout, writeReport } from './report-wire.js';
import { ValueFeed } from './value-feed.js';

export interface RegisterServiceOptions {
  /** Operations in flight above which new ones are refused with `resource_exhausted`. Default 200,000. */
  readonly maxOperationsInFlight?: number;
  /** Is told of each operation of a session, as one call of `synod.register.v1.RegisterService/Session`. */
  readonly calls?: CallObserver;
  /** Decides which answers the server withholds. Default: none. */
  readonly silence?: Muting;
  /** The memory budget that all operations of the server share. Default: a separate one for this service. */
  readonly backlog?: Backlog;
  /** How often a watched register is read even if this node has seen no change, in milliseconds. Default 1,000. */
  readonly watchPollMs?: number;
}

/** The handlers of the service. `session` has its own type, because its frames are not those of generated code. */
type Implementation = Pick<RegisterServiceServer, Exclude<keyof typeof RegisterServiceService, 'session'>> & {
  session(call: SessionCall<RegisterOperation, OperationAnswer>): void;
};

/**
 * The bytes of the backlog that are reserved for one page of cells. A page has at least one value, of up to 1 MiB,
 * which is in memory twice: as it is stored, and as it is sent.
 */
const pageBytes = 2 * 1024 * 1024;

/** How many cells are requested from the state machine at once. */
const pageCells = 1_000;

/** Creates the gRPC service `synod.register.v1.RegisterService`, which passes its calls to `backend`. */
export function registerService(backend: RegisterBackend, options: RegisterServiceOptions = {}): GrpcService {
  const { maxOperationsInFlight = 200_000, calls, silence = never, watchPollMs = 1_000 } = options;
  const { backlog = new Backlog() } = options;
  const admission = new RegisterAdmission(backend, { limit: maxOperationsInFlight, silence, backlog });
  const sessions = new Sessions(admission, calls);
  const values = new ValueFeed(backend, { silence, backlog, pollMs: watchPollMs });
  const statuses = new StatusFeed(backend, (report: RegisterReport) => ({ report: writeReport(report) }));

  const mutes = (keys: readonly string[]): boolean => !silence.isEmpty && silence.mutes({ keys, phase: undefined });

  const change = async (step: LayoutStep): Promise<ChangeLayoutResponse> => {
    if (!backend.changeLayout) throw new SynodError('refused', 'the layout of this server is fixed');
    return { state: writeState(await backend.changeLayout(step)) };
  };

  const implementation: Implementation = {
    read: unary(async (value, call) =>
      writeRead(expectOf(await admission.answer(readOperation({ $case: 'read', value }), call), 'value')),
    ),
    write: unary(async (value, call) =>
      writeWritten(expectOf(await admission.answer(readOperation({ $case: 'write', value }), call), 'written')),
    ),
    delete: unary(async (value, call) =>
      writeWritten(expectOf(await admission.answer(readOperation({ $case: 'delete', value }), call), 'written')),
    ),
    session: (call) => sessions.add(call),
    watch: (call) => {
      try {
        demandKey(rightsOf(call), 'read', call.request.key);
        values.add(checkKey(call.request.key), call);
      } catch (error) {
        fail(call, error);
      }
    },
    layout: unary(
      async () => writeLayout(backend.layout),
      () => mutes([]),
    ),
    changeLayout: unary(
      async (request) => change(readStep(request)),
      () => mutes([]),
    ),
    fetchLayout: unary(
      async ({ learn }) => change({ learn: readNumbered(learn) }),
      () => mutes([]),
    ),
    inspect: unary(
      async ({ key }, call) => {
        demandKey(rightsOf(call), 'read', key);
        call.once('cancelled', backlog.lend(backend.sizeOf(key)));
        const { cell } = await ask(backend, { type: 'inspect', key: checkKey(key) }, 'cell');
        return { cell: cell && writeCell(cell) };
      },
      ({ key }) => mutes([key]),
    ),
    cells: paged(() => cells(backend), {
      mutes: (page) => mutes(page?.cells.map(({ key }) => key) ?? []),
      backlog,
      pageBytes,
    }),
    status: unary(async () => ({ report: writeReport(await backend.report()) })),
    watchStatus: (call) => statuses.add(call),
  };

  return {
    name: `${protobufPackage}.RegisterService`,
    definition: { ...RegisterServiceService, session: registerSession },
    implementation,
    countsItself: ['Session'],
    borrowsWindow: true,
    close() {
      values.close();
      statuses.close();
      sessions.close();
    },
  };
}

function expectOf<T extends OperationOutcome['type']>(
  outcome: OperationOutcome,
  type: T,
): Extract<OperationOutcome, { readonly type: T }> {
  invariant(outcome.type === type, `a register answers what it was asked, not '${outcome.type}'`);
  return outcome as Extract<OperationOutcome, { readonly type: T }>;
}

/** Streams all cells that the node holds, in pages. Cells that are written meanwhile may be included. */
async function* cells(backend: RegisterBackend): AsyncGenerator<CellsResponse> {
  for (let from: number | undefined = 0; from !== undefined;) {
    const page: Extract<RegisterResult, { readonly type: 'cells' }> = await ask(
      backend,
      { type: 'cells', from, limit: pageCells },
      'cells',
    );
    for (const some of inPages(page.cells, ({ key, cell }) => 64 + key.length + (cell.value?.length ?? 0))) {
      yield { cells: some.map(writeKeyedCell) };
    }
    from = page.next;
  }
}

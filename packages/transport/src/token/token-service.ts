import { invariant, type CallObserver } from '@synod/kernel';
import {
  protobufPackage,
  TokenServiceService,
  type Operation,
  type TokenServiceServer,
} from '@synod/rpc/internal/gen/synod/token/v1/token_service';
import type { GrpcService } from '@synod/rpc/internal/host/grpc-service';
import { unary } from '@synod/rpc/internal/host/handlers';
import type { Backlog } from '@synod/rpc/internal/session/backlog';
import type { OpenCall } from '@synod/rpc/internal/session/open-call';
import { Sessions } from '@synod/rpc/internal/session/sessions';
import { never, wholeServer, type Muting } from '@synod/rpc/internal/silence/topic';
import { writeTag } from '../register/register-types.js';
import type { TokenOutcome } from './operation.js';
import type { TokenBackend } from './token-backend.js';
import { TokenAdmission } from './token-admission.js';
import { writeRead } from './token-wire.js';

export interface TokenServiceOptions {
  /** Operations in flight above which new ones are refused with `resource_exhausted`. Default 10,000. */
  readonly maxOperationsInFlight?: number;
  /** Is told of each operation of a session, as one call of `synod.token.v1.TokenService/Session`. */
  readonly calls?: CallObserver;
  /** Decides which answers the server withholds. Default: none. */
  readonly silence?: Muting;
  /** The memory budget that all operations of the server share. Default: a separate one for this service. */
  readonly backlog?: Backlog;
}

/** Creates the gRPC service `synod.token.v1.TokenService`, which passes its calls to `backend`. */
export function tokenService(backend: TokenBackend, options: TokenServiceOptions = {}): GrpcService {
  const { maxOperationsInFlight = 10_000, calls, silence = never, backlog } = options;
  const admission = new TokenAdmission(backend, { limit: maxOperationsInFlight, silence, backlog });
  const sessions = new Sessions(admission, calls);

  const implementation: TokenServiceServer = {
    create: unary(async (value, call) => changed(await answer({ $case: 'create', value }, 'created', call))),
    drop: unary(async (value, call) => changed(await answer({ $case: 'drop', value }, 'dropped', call))),
    write: unary(async (value, call) => {
      const { partial, tag } = await answer({ $case: 'write', value }, 'written', call);
      return { partial, tag: writeTag(tag) };
    }),
    read: unary(async (value, call) => writeRead(await answer({ $case: 'read', value }, 'read', call))),
    list: unary(
      async () => ({
        ids: backend.list().filter((id) => !silence.mutes({ keys: [backend.keyOf(id)], phase: undefined })),
      }),
      () => silence.mutes(wholeServer),
    ),
    session: (call) => sessions.add(call),
  };

  async function answer<T extends TokenOutcome['type']>(
    operation: Operation['operation'],
    type: T,
    call: OpenCall,
  ): Promise<Extract<TokenOutcome, { readonly type: T }>> {
    const outcome = await admission.answer({ operation }, call);
    invariant(outcome.type === type, `a token answers what it was asked, not '${outcome.type}'`);
    return outcome as Extract<TokenOutcome, { readonly type: T }>;
  }

  return {
    name: `${protobufPackage}.TokenService`,
    definition: TokenServiceService,
    implementation,
    countsItself: ['Session'],
    borrowsWindow: true,
    close: () => sessions.close(),
  };
}

function changed({ tag }: Pick<TokenOutcome, 'tag'>): { tag: ReturnType<typeof writeTag> } {
  return { tag: writeTag(tag) };
}

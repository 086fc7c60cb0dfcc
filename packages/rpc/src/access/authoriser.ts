import { SynodError } from '@synod/kernel';
import type { CallWatcher } from '../host/call-watch.js';
import { callerOf, type Caller } from '../host/caller.js';
import { whyNotServer, type Holder } from '../tls/certificate.js';
import { ruleOf, type MethodRule } from './method-rules.js';
import { restrict, type Right, type Rights } from './rights.js';

/** What a certificate's name stands for. */
export type Role = { readonly type: 'admin' | 'peer' } | ({ readonly type: 'client' } & Pick<Rights, 'allows'>);

/** Records what is security-relevant. Messages hold names of callers, methods, accounts, keys and tokens, but no values. */
export interface Audit {
  denied(caller: Caller, message: string): void;
  /** Called before the method runs. `method` is `Service/Method`. */
  adminCall(caller: Caller, method: string, message: string): void;
}

export interface AccessControl {
  /** Returns undefined for a certificate that has no role. Without this function everybody may do everything. */
  readonly roleOf?: ((holder: Holder) => Role | undefined) | undefined;
  readonly audit: Audit;
}

const rolesFor: Readonly<Record<MethodRule, readonly Role['type'][]>> = {
  known: ['admin', 'peer', 'client'],
  peer: ['peer'],
  client: ['admin', 'client'],
  inspect: ['admin'],
  admin: ['admin'],
};

const wording: Readonly<Record<Right, readonly [act: string, setting: string]>> = {
  debit: ['debit account', 'debit'],
  balance: ['read the balance of account', 'balance'],
  read: ['read key', 'read'],
  write: ['write key', 'write'],
  readToken: ['read token', 'tokens.read'],
  writeToken: ['write token', 'tokens.write'],
};

/** The fields of admin requests that are logged. Those of a new method stay out of the log until they are listed. */
const loggedFields: ReadonlySet<string> = new Set([
  ...['id', 'server', 'address', 'disk', 'learner', 'all', 'peers', 'dropTo', 'dropFrom'],
  ...['name', 'action', 'hits', 'subject', 'phase', 'afterMs'],
]);

/** Applies the method rules to every call of a host, and passes a client's rights on to the service. */
export class Authoriser {
  readonly #roleOf: AccessControl['roleOf'];
  readonly #audit: Audit;

  constructor({ roleOf, audit }: AccessControl) {
    this.#roleOf = roleOf;
    this.#audit = audit;
  }

  /** Refuses a call before any of its messages reaches the service. */
  readonly watcher: CallWatcher = ({ path }, call) => {
    if (!this.#roleOf) return undefined;
    return { arrived: () => this.#validate(callerOf(call), path) };
  };

  /** Returns what must run before the handler of a method, if anything. */
  preludeOf(path: string): ((call: object) => void) | undefined {
    const rule = ruleOf(path);
    if (rule === 'admin') return (call) => this.#logAdminCall(call, methodIn(path));
    return rule === 'client' && this.#roleOf ? (call) => this.#restrict(call) : undefined;
  }

  #validate(caller: Caller, path: string): SynodError | undefined {
    const rule = ruleOf(path);
    const role = this.#roleOf?.(caller);
    if (role && rolesFor[rule].includes(role.type)) return undefined;
    return this.#deny(caller, `call ${methodIn(path)}: ${whyNot(rule, role, caller)}`);
  }

  #restrict(call: object): void {
    const caller = callerOf(call);
    const role = this.#roleOf?.(caller);
    if (role?.type === 'admin') return;
    const allows = role?.type === 'client' ? role.allows : () => false;
    restrict(call, {
      allows,
      demand: (right, subject) => {
        if (allows(right, subject)) return;
        const [act, setting] = wording[right];
        throw this.#deny(caller, `${act} ${JSON.stringify(shorten(subject, 128))}: it lacks the right ${setting}`);
      },
    });
  }

  #deny(caller: Caller, what: string): SynodError {
    const message = `${nameOf(caller)} may not ${what}`;
    this.#audit.denied(caller, message);
    return new SynodError('permission_denied', message);
  }

  #logAdminCall(call: { readonly request?: object }, method: string): void {
    const caller = callerOf(call);
    const fields = Object.entries(call.request ?? {}).filter(([field]) => loggedFields.has(field));
    const details = fields.length === 0 ? '' : ` with ${shorten(toJson(Object.fromEntries(fields)), 500)}`;
    this.#audit.adminCall(caller, method, `${nameOf(caller)} called ${method}${details}`);
  }
}

function whyNot(rule: MethodRule, role: Role | undefined, caller: Caller): string {
  if (caller.name === undefined) return 'this server requires one';
  if (role) return `it lacks the role ${rolesFor[rule].join(' or ')}`;
  if (caller.serverNames)
    return 'it is not a server of this cluster; an admin must add it, or access.peers must name it';
  return (rule === 'peer' ? whyNotServer(caller) : undefined) ?? 'the access section does not name it';
}

function nameOf({ name }: Caller): string {
  return name === undefined ? 'a caller without a certificate' : JSON.stringify(name);
}

/** `/synod.admin.v1.AdminService/Replace` becomes `AdminService/Replace`. */
function methodIn(path: string): string {
  return path.slice(path.lastIndexOf('.') + 1);
}

function toJson(value: object): string {
  return JSON.stringify(value, (_key, field: unknown) => (typeof field === 'bigint' ? String(field) : field));
}

function shorten(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}

import { SynodError } from '@synod/kernel';
import type { CallWatcher } from '../host/call-watch.js';
import { callerOf, type Caller } from '../host/caller.js';
import { whyNotServer, type Holder } from '../tls/certificate.js';
import { ruleOf, type MethodRule } from './method-rules.js';
import { restrict, type Right, type Rights } from './rights.js';

/** The role that the access rules give to a name in a certificate. */
export type Role = { readonly type: 'admin' | 'peer' } | ({ readonly type: 'client' } & Pick<Rights, 'allows'>);

/**
 * Records denials and admin calls. Its messages hold the names of callers, methods, accounts, keys and tokens, but no
 * values.
 */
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

interface Identity {
  readonly caller: Caller;
  readonly role?: Role | undefined;
  /** A second name in the certificate, which has another role than the first. */
  readonly rival?: string;
}

const rolesFor: Readonly<Record<MethodRule, readonly Role['type'][]>> = {
  known: ['admin', 'peer', 'client'],
  peer: ['peer'],
  client: ['admin', 'client'],
  inspect: ['admin'],
  admin: ['admin'],
};

const wording: Readonly<Record<Right, readonly [act: string, setting: string]>> = {
  open: ['open account', 'open'],
  debit: ['debit account', 'debit'],
  statement: ['read the statement of account', 'statement'],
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
    return { arrived: () => this.#validate(call, path) };
  };

  /** Returns what must run before the handler of a method, if anything. */
  preludeOf(path: string): ((call: object) => void) | undefined {
    const rule = ruleOf(path);
    if (rule === 'admin') return (call) => this.#logAdminCall(call, methodIn(path));
    return rule === 'client' && this.#roleOf ? (call) => this.#restrict(call) : undefined;
  }

  /**
   * Finds the name and the role of a caller. If its certificate has no `name` (see `Holder`), it is known by the DNS
   * name or URI that has a role. If such names have different roles, the caller gets no role. They never give it the
   * role `peer`.
   */
  #identify(call: object): Identity {
    const caller = callerOf(call);
    const role = this.#roleOf?.(caller);
    if (!caller.altNames) return { caller, role };
    const matches = (role ? [] : caller.altNames)
      .map((name) => ({ name, role: this.#roleOf?.({ name }) }))
      .filter((match) => match.role && match.role.type !== 'peer');
    const named = { ...caller, name: matches[0]?.name ?? caller.altNames[0] };
    const rival = matches.find((match) => match.role !== matches[0]!.role);
    return rival ? { caller: named, rival: rival.name } : { caller: named, role: role ?? matches[0]?.role };
  }

  #validate(call: object, path: string): SynodError | undefined {
    const rule = ruleOf(path);
    const identity = this.#identify(call);
    const { caller, role } = identity;
    if (role && rolesFor[rule].includes(role.type)) return undefined;
    return this.#deny(caller, `call ${methodIn(path)}: ${whyNot(rule, identity)}`);
  }

  #restrict(call: object): void {
    const { caller, role } = this.#identify(call);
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
    const { caller } = this.#identify(call);
    const fields = Object.entries(call.request ?? {}).filter(([field]) => loggedFields.has(field));
    const details = fields.length === 0 ? '' : ` with ${shorten(toJson(Object.fromEntries(fields)), 500)}`;
    this.#audit.adminCall(caller, method, `${nameOf(caller)} called ${method}${details}`);
  }
}

function whyNot(rule: MethodRule, { caller, role, rival }: Identity): string {
  if (caller.name === undefined) {
    return caller.altNames ? 'it needs a single common name, a DNS name or a URI' : 'this server requires one';
  }
  if (role) return `it lacks the role ${rolesFor[rule].join(' or ')}`;
  if (rival !== undefined) return `its certificate also names ${JSON.stringify(rival)}, which has other rights`;
  const unnamed = 'the access section does not name it';
  const noMember = 'it is not a server of this cluster; an admin must add it, or access.peers must name it';
  if (rule === 'peer') return whyNotServer(caller) ?? noMember;
  // Many issuers give clients the `serverAuth` usage too.
  return rule === 'known' && caller.serverNames ? `${unnamed}, and ${noMember}` : unnamed;
}

function nameOf({ name, altNames }: Caller): string {
  if (name !== undefined) return JSON.stringify(shorten(name, 256));
  return altNames ? 'a caller whose certificate has no name' : 'a caller without a certificate';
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

/**
 * The roles that may call a method.
 *
 * - `known`: every name that has a role.
 * - `peer`: only the cluster's servers.
 * - `client`: admins and clients. The service checks a client's rights for each operation, with `rightsOf`.
 * - `inspect`: admins.
 * - `admin`: admins, and each call is logged.
 */
export type MethodRule = 'known' | 'peer' | 'client' | 'inspect' | 'admin';

const services: Readonly<Record<string, Partial<Record<MethodRule, readonly string[]>>>> = {
  'grpc.health.v1.Health': { known: ['Check', 'Watch', 'List'] },
  'grpc.reflection.v1.ServerReflection': { known: ['ServerReflectionInfo'] },
  'grpc.reflection.v1alpha.ServerReflection': { known: ['ServerReflectionInfo'] },
  'synod.peer.v1.PeerService': { peer: ['Link'] },
  'synod.node.v1.NodeService': {
    known: ['Describe', 'Status'],
    inspect: ['Performance', 'WatchEvents', 'WatchMessages'],
  },
  'synod.admin.v1.AdminService': { inspect: ['ListFailpoints'] },
  'synod.replica.v1.ReplicaService': { inspect: ['Status'] },
  'synod.ledger.v1.LedgerService': {
    client: [
      'Transfer',
      'TransferBatch',
      'Session',
      'AttemptQueue',
      'Withdraw',
      'Pending',
      'Balance',
      'BalanceMap',
      'OpenAccounts',
      'Lookup',
      'Statement',
    ],
    inspect: ['Log', 'Blocks', 'Status', 'WatchStatus'],
  },
  'synod.register.v1.RegisterService': {
    client: ['Read', 'Write', 'Delete', 'Session', 'Watch', 'Inspect', 'Layout'],
    inspect: ['Cells', 'Status', 'WatchStatus'],
    peer: ['FetchLayout'],
  },
  'synod.token.v1.TokenService': { client: ['Create', 'Drop', 'Write', 'Read', 'List', 'Session'] },
  'synod.kv.v1.BatchService': { client: ['Batch'] },
  'etcdserverpb.KV': { client: ['Range', 'Put', 'DeleteRange', 'Txn'] },
  'v3lockpb.Lock': { client: ['Lock', 'Unlock'] },
  'v3electionpb.Election': { client: ['Campaign', 'Proclaim', 'Leader', 'Observe', 'Resign'] },
  'etcdserverpb.Auth': { known: ['Authenticate', 'RoleList'] },
  'etcdserverpb.Watch': { client: ['Watch'] },
  'etcdserverpb.Lease': {
    client: ['LeaseGrant', 'LeaseRevoke', 'LeaseKeepAlive', 'LeaseTimeToLive'],
    inspect: ['LeaseLeases'],
  },
  'etcdserverpb.Cluster': { known: ['MemberList'] },
  'etcdserverpb.Maintenance': { known: ['Status', 'Alarm'] },
};

/** The methods whose rule is not `admin`, by path. */
export const methodRules: ReadonlyMap<string, MethodRule> = new Map(
  Object.entries(services).flatMap(([service, rules]) =>
    Object.entries(rules).flatMap(([rule, methods]) =>
      methods.map((method) => [`/${service}/${method}`, rule as MethodRule] as const),
    ),
  ),
);

/**
 * Returns a method's rule. A method that the table does not list is only for admins, so that a new method is not opened
 * to others by accident.
 */
export function ruleOf(path: string): MethodRule {
  return methodRules.get(path) ?? 'admin';
}

// For `@synod/kv`: the encoders of messages that the released `@synod/rpc/etcd` offers only as types.
export {
  DeleteRangeResponse,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseRevokeResponse,
  TxnResponse,
} from './gen/etcdserverpb/rpc.js';

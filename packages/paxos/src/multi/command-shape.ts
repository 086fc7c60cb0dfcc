// The shape of each command of Multi-Paxos. `MultiProtocol` says what the commands mean.
import { bytes, checkObject, listOf, natural, objectOf, oneOf, optional, text } from '@synod/kernel/internal/shapes';
import { unionOf, type Shape } from '@synod/kernel/internal/shapes';
import type { Change, MultiProtocol } from './protocol.js';

const change = unionOf<Change['type']>({
  add: objectOf({ id: text, address: text }),
  remove: objectOf({ id: text }),
  replace: objectOf({ id: text, address: text, disk: text }),
});

const role = oneOf('voter', 'joining', 'learner');
const member = objectOf({ id: text, address: text, role, disk: text, since: natural });

const head = objectOf({
  height: natural,
  ballot: objectOf({ round: natural, server: text }),
  index: natural,
  time: natural,
  config: objectOf({ height: natural, members: listOf(member) }),
  watermarks: listOf(objectOf({ origin: text, session: natural, sequence: natural })),
});

const sealWithHead = objectOf({ head, reserved: natural });

export const commandShape: Shape = unionOf<MultiProtocol['command']['type']>({
  append: objectOf({ ticket: natural, count: natural, data: bytes }),
  change: objectOf({ ticket: natural, change }),
  abandon: objectOf({ ticket: natural }),
  sync: objectOf({}),
  store: objectOf({ data: bytes }),
  // Without a head, the command discards the snapshot, and needs no other field.
  seal: (name, value) => (checkObject(name, value)['head'] ? sealWithHead(name, value) : value),
  pin: objectOf({ snapshot: optional(natural) }),
  note: objectOf({ height: natural, text: optional(text) }),
  applied: objectOf({ height: natural }),
  flush: objectOf({}),
  discovered: objectOf({
    ids: optional(listOf(text)),
    mostVoters: optional(natural),
    notListening: optional(listOf(text)),
    whySuperseded: optional(text),
  }),
  resign: objectOf({}),
  handOver: objectOf({ to: optional(text) }),
  retire: objectOf({}),
});

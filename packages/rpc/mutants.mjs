// Mistakes in deciding which calls to send again. Each, put into the source, must be noticed by the test it names; see
// tools/mutants/mutants.mjs.

const connection = 'src/connection/connection.ts';
const delivery = 'src/connection/delivery.ts';
const killedBy = (test) => ({ file: 'src/connection/delivery.test.ts', test });
const atMostOnce = 'a call takes effect once if it succeeds, and at most once if its outcome is unknown';
const retriesUnread = 'a call that no server has read is sent again';

export const mutants = [
  {
    name: 'a channel on which grpc-js repeats refused streams',
    rule: atMostOnce,
    file: connection,
    find: "'grpc.enable_retries': 0,",
    replace: "'grpc.enable_retries': 1,",
    killedBy: killedBy('after RST_STREAM with code 7'),
  },
  {
    name: 'a refusal that counts as proof that a call is unread',
    rule: atMostOnce,
    file: delivery,
    find: 'return this.#wasHeldBack ||',
    replace: 'return this.wasRefused || this.#wasHeldBack ||',
    killedBy: killedBy('after RST_STREAM with code 7'),
  },
  {
    name: 'a GOAWAY that is taken to leave out its last stream',
    rule: atMostOnce,
    file: delivery,
    find: 'id > lastId',
    replace: 'id >= lastId',
    killedBy: killedBy('after a GOAWAY with its own id'),
  },
  {
    name: 'a GOAWAY that is believed although a response has begun',
    rule: atMostOnce,
    file: delivery,
    find: 'if (this.#hasResponse || Object',
    replace: 'if (Object',
    killedBy: killedBy('after response headers, and a GOAWAY'),
  },
  {
    name: 'a GOAWAY whose last id is ignored',
    rule: retriesUnread,
    file: delivery,
    find: 'id > lastId',
    replace: 'id < 0',
    killedBy: killedBy('if a GOAWAY with code'),
  },
  {
    name: 'a stream that was never sent, and counts as read',
    rule: retriesUnread,
    file: delivery,
    find: 'this.#wasHeldBack = true;',
    replace: 'this.#wasHeldBack = false;',
    killedBy: killedBy('if it still waited in the client'),
  },
  {
    name: 'a last attempt that speaks for the earlier ones',
    rule: 'an error is definite only if no attempt may have had an effect',
    file: connection,
    find: 'mayHaveHadEffect = true;',
    replace: 'mayHaveHadEffect = false;',
    killedBy: killedBy('although its second copy finds no server'),
  },
];

/** Shared by the releases up to 732965d9. */
const tokenAdvice = (clientTest = 'packages/client/src/token/token-client.test.ts') => [
  {
    file: clientTest,
    reason: 'Reworded: the error names the next step.',
    tests: ['a token that is not configured is unknown'],
  },
  {
    file: 'packages/tokens/src/token-manager.test.ts',
    reason: 'Reworded: the errors name the next step.',
    tests: [
      'who may: unknown tokens are unknown everywhere',
      'is refused before anything is asked: a range that is too long, though its first part is not',
    ],
  },
  {
    file: 'packages/tokens/src/search-pool.test.ts',
    reason: 'Reworded: the error names the flag.',
    tests: ['a range beyond the bound is refused, naming it'],
  },
];

/** Shared by the releases from df7de959 on. */
const refusedWhileBusy = [
  {
    file: 'apps/cli/src/shell/menu/interpreter.test.ts',
    reason: 'Reworded: a command that is refused while another runs says so in the past tense.',
    tests: [
      'what changes links is done one at a time; the process of a server can be killed meanwhile',
      'a set is played once at a time, and after a failure it is the next one again',
    ],
  },
  {
    file: 'apps/cli/src/shell/menu/file-commands.test.ts',
    reason: 'Reworded: a command that is refused while another runs says so in the past tense.',
    tests: ['the next set can begin when the commands behind the last one are done, not before'],
  },
];

/** Shared by the releases from a0db18cf on. For the earlier ones, these tests already differ by other commands. */
const moneyCommands = [
  {
    file: 'apps/cli/src/shell/menu/interpreter.test.ts',
    reason: 'Added: the menu commands `Transfer` and `Withdraw`.',
    tests: ['what a line would do now is said of every command'],
  },
  {
    file: 'apps/cli/src/shell/menu/parse.test.ts',
    reason: 'Added: the menu commands `Transfer` and `Withdraw`.',
    tests: ['what can not be understood is answered with what would have been right Print S1'],
  },
];

/** Shared by the releases from 08a39da3 on. For the earlier ones, this test already differs by other commands. */
const startOver = {
  file: 'apps/cli/src/shell/menu/parse.test.ts',
  reason: 'Added: the menu command `StartOver`.',
  tests: ['what can not be understood is answered with what would have been right Print S1'],
};

/** Shared by the releases from df7de959 to 5a8709b2. */
const rewordedPreviews = {
  file: 'apps/cli/src/shell/menu/interpreter.test.ts',
  reason: 'Reworded: one refusal says "server" for "ledger server", and the other names a further remedy.',
  tests: [
    'what a line would do now PrintLog S9 is wrong',
    'what a line would do now what is known of those that are down is said',
  ],
};

/** Shared by the releases from 5a8709b2 on. */
const ownVersion = {
  file: 'packages/kernel/src/build-info.test.ts',
  reason: "Each release reports its own version, which this test compares with the earlier release's manifests.",
  tests: ['the reported version is that of ../package.json', 'the reported version is that of ../../../package.json'],
};

const unknownMethod = {
  file: 'packages/rpc/src/errors/wire-errors.test.ts',
  reason: 'Added: the internal field `isUnknownMethod`, by which commands recognize a client port.',
  tests: [
    'the fields of an error are read from a server that sends only status 12 and the text "The server does not implement the method /synod.ledger.v1.LedgerService/Open"',
    'the fields of an error are read from a server that sends only status 12 and the text "words"',
  ],
};

/**
 * A released test of compare-and-set has a race: it stops after 200 calls of its mock, and expects a mismatch among them,
 * although real pauses order the calls. It is changed to wait for that mismatch, as later releases do, and must then pass.
 *
 * @param {string} file
 */
function awaitsMismatch(file) {
  return {
    file,
    edits: [
      ['if (call === 200) stop.abort();', 'if (call >= 200 && hasMismatched) stop.abort();'],
      ['!== expected) return false;', '!== expected) {\n hasMismatched = true;\n return false;\n }'],
      [
        'const subject: Subject = {\n      read: (key) => turn()',
        'let hasMismatched = false;\n const subject: Subject = {\n read: (key) => turn()',
      ],
    ],
  };
}

/** This test injects its faults into a class that no entry point exports, and finds that by its path in the build. */
const findsJoinedNode = {
  file: 'apps/kv-server/e2e/fatal.test.ts',
  edits: [['kv/dist/node/kv-node.js', 'kv/dist/chunks/start-node.js']],
};

/**
 * The same test, in the releases whose build already joined that class into another file.
 *
 * @param {string} file
 */
function findsRejoinedNode(file) {
  return { file, edits: [['kv/dist/chunks/etcd-services.js', 'kv/dist/chunks/start-node.js']] };
}

/** An internal entry point no longer repeats this export, so the release's test must take it from the public one. */
const usesPublicErrors = {
  file: 'packages/rpc/src/etcd-connection.ts',
  edits: [["export { fromServiceError } from './errors/wire-errors.js';", '']],
};

/**
 * On Node 26, a thread reserves 400 MiB with glibc's arena, also under those releases, and timing decides how many start.
 * With V8's default room for code, a thread would reserve 780 MiB.
 */
const boundsEachThread = {
  file: 'packages/kv/test/guest-programs.mjs',
  edits: [
    ["async 'address-space'() {", "async 'address-space'() { let threads = 0; process.on('worker', () => threads++);"],
    ['addedMiB < 400', 'addedMiB < 750 * threads'],
  ],
};

/** A busy machine can stall the program for long enough to lose a lock of five seconds. Its task still outlasts the TTL. */
const outlastsStall = {
  file: 'packages/kv/test/full-pool-programs.mjs',
  edits: [['const ttl = 5;', 'const ttl = 15;']],
};

/**
 * Faults of released tests themselves, which are repaired before they run. Each edit replaces a text that occurs once.
 *
 * @type {Record<string, { file: string, edits: string[][] }[]>}
 */
export const repairs = {
  d2890315: [boundsEachThread, outlastsStall],
  bf7976a1: [boundsEachThread, outlastsStall],
  '59ee8f70': [boundsEachThread, outlastsStall],
  '633e6b2b': [outlastsStall],
  '2d04e986': [
    boundsEachThread,
    outlastsStall,
    {
      file: 'packages/kv/test/guest.slow.test.ts',
      // Its limits are those for Node 20. Later versions hold up to four more descriptors, and one more for each of two threads.
      edits: [['ulimit -n ${mostFiles}', 'ulimit -n ${mostFiles + 6}']],
    },
  ],
  df7de959: [
    awaitsMismatch('apps/cli/src/verify/record/workload.test.ts'),
    {
      file: 'packages/rpc/src/host/url-authority.test.ts',
      // Later versions of Node close the whole session, and give the number of that error.
      edits: [["toThrow('PROTOCOL_ERROR')", 'toThrow(/PROTOCOL_ERROR|closed with error code 1$/)']],
    },
  ],
  a0db18cf: [awaitsMismatch('packages/lab/src/record/workload.test.ts')],
  '5a8709b2': [awaitsMismatch('packages/lab/src/record/workload.test.ts'), findsJoinedNode],
  '08a39da3': [findsJoinedNode],
  '732965d9': [findsJoinedNode],
  '87e3de1f': [findsRejoinedNode('apps/kv-server/e2e/fatal.test.ts'), usesPublicErrors],
  c9be9e24: [findsRejoinedNode('apps/kv-server/e2e/fatal.test.ts'), usesPublicErrors],
  ebca1b4b: [findsRejoinedNode('apps/kv-server/e2e/fatal.processes.test.ts'), usesPublicErrors],
};

/**
 * The tests of each release that fail against today's packages for a reviewed reason: a corrected result, a reworded
 * message, or an addition to something that the test compares exactly. Anything else is a break, and must be fixed.
 * A listed test that passes fails the check, unless `isRace` says that its outcome depends on timing.
 *
 * @type {Record<string, { file: string, reason: string, tests: string[], isRace?: boolean }[]>}
 */
export const differences = {
  d69f717: [
    ...tokenAdvice('packages/client/src/token-client.test.ts'),
    {
      file: 'apps/cli/src/menu/file-commands.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: ['the next set can begin when the commands behind the last one are done, not before'],
    },
    {
      file: 'apps/cli/src/menu/interpreter.test.ts',
      reason: 'Added: the menu command `all`.',
      tests: ['what a line would do now is said of every command'],
    },
    {
      file: 'apps/cli/src/menu/interpreter.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'what a line would do now PrintLog S2',
        'what a line would do now Performance R1',
        'what a line would do now RestartServer S1',
        'what a line would do now Connect R1',
        'what a line would do now Tokens',
        'what a line would do now ReadToken 101',
        'what a line would do now CreateToken 101',
        'what a line would do now DropToken 101',
        'what a line would do now Silence R2 101',
        'what a line would do now Silence R2',
        'what a line would do now help',
        'what a line would do now quit',
        'what a line would do now PrintLog S9 is wrong',
        'what a line would do now what is known of those that are down is said',
        'what changes links is done one at a time; the process of a server can be killed meanwhile',
        'a set is played once at a time, and after a failure it is the next one again',
        'on servers that were started elsewhere NextIteration can not be used, and why',
        'on servers that were started elsewhere one that does not answer is out of reach',
        'on servers that were started elsewhere one that refuses faults can not be silenced',
      ],
    },
    {
      file: 'apps/cli/src/menu/parse.test.ts',
      reason: 'Added: the menu command `all`.',
      tests: ['what can not be understood is answered with what would have been right Print S1'],
    },
    {
      file: 'apps/cli/src/menu/parse.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'BalanceMap account: looks among the accounts alone, and elsewhere it is no name',
        'what can not be understood is answered with what would have been right CrashServer all',
        'what can not be understood is answered with what would have been right PrintLog alice',
        'what can not be understood is answered with what would have been right PrintBalance S2',
        'what can not be understood is answered with what would have been right BalanceMap carol',
        'what can not be understood is answered with what would have been right 2 "S1',
        'what can not be understood is answered with what would have been right long lists of names are cut',
      ],
    },
    {
      file: 'apps/cli/src/play/player.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: ['a set that fails is the next one again, with the same ids, and its error speaks of those in the file'],
    },
    {
      file: 'apps/cli/src/tokens-example.test.ts',
      reason: 'Reworded: "did not answer in 2 s" is now "did not respond within 2 s".',
      tests: ['the example shows what it says, and leaves nothing behind'],
    },
    {
      file: 'packages/client/src/hedging.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: ['options that can never work are refused at once'],
    },
    {
      file: 'packages/client/src/layout.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: ['servers one whose address nobody tells is named'],
    },
    {
      file: 'packages/client/src/ledger-client.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'blocks that there can not be are refused: {"limit":0}',
        'blocks that there can not be are refused: {"from":-1}',
        'options that can never work are refused at once',
      ],
    },
    {
      file: 'packages/client/src/quorum-read.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'a client that reads from the replicas has a deadline of its own among the reads of one moment, whoever of them gave up',
        'a source of reads that there is not is refused',
      ],
    },
    {
      file: 'packages/client/src/register-client.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'a register refuses text that no bytes stand for, before anything is sent',
        'a register refuses {"a":1}, which is neither text nor bytes',
        'a register refuses 5, which is neither text nor bytes',
        'a register refuses null, which is neither text nor bytes',
        'a register refuses {"0":0,"1":0}, which is neither text nor bytes',
      ],
    },
    {
      file: 'packages/client/src/synod-client.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: ['lifeSignMs 0 is none', 'lifeSignMs -1 is none', 'lifeSignMs NaN is none'],
    },
    {
      file: 'packages/cluster/src/default-cluster.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: ['2 servers with {"initial": 9223372036854775808n} are refused'],
    },
    {
      file: 'packages/cluster/src/read-cluster.test.ts',
      reason: 'Added: the message also lists the key `tls`, and at the top level `access`.',
      tests: [
        'refuses no text',
        'refuses a list',
        'refuses a server that is text',
        'refuses a misspelt key',
        'refuses an unknown key at the top',
        'refuses a key of every object',
      ],
    },
    {
      file: 'packages/cluster/src/read-cluster.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'refuses the id all',
        'refuses the id any',
        'refuses two servers of one id',
        'refuses two servers of one address',
        'refuses an admin address that is an address',
        'refuses balances that add up to more than 2^64-1',
        'refuses a home that is no server',
        'refuses two accounts of one id',
        'refuses the account all',
        'refuses a * inside a key',
        'refuses a key that stands twice',
        'refuses a writer that is no server',
        'refuses a reader that is no server',
        'refuses a second document',
        'refuses an alias of nothing',
        'refuses aliases that would unfold into gigabytes',
        'loads and names the file it can not read',
      ],
    },
    {
      file: 'packages/kernel/src/loop-witness.test.ts',
      reason:
        'Corrected: a node keeps all that it hears of the disks of its peers, so it also refuses an old backup after a restart.',
      tests: ['what is heard within 100 ms of such a write waits for the next one'],
    },
    {
      file: 'packages/kernel/src/loop.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: ['a loop that begins from nothing refuses a storage that holds an earlier life'],
    },
    {
      file: 'packages/kernel/src/witness.test.ts',
      reason:
        'Corrected: a node keeps all that it hears of the disks of its peers, so it also refuses an old backup after a restart.',
      tests: [
        'a peer that comes back is judged by where its opening began, however much it has written since',
        'a peer that comes back with another disk is known by that one from then on',
        'the record goes with the first write, and then with one in 100 ms if there is news',
      ],
    },
    {
      file: 'packages/ledger/src/file/transaction-file.test.ts',
      reason: 'Corrected: files as spreadsheets save them are read, with `45.0` for 45.',
      tests: ['refuses the amount 45.0'],
    },
    {
      file: 'packages/ledger/src/file/transaction-file.test.ts',
      reason: 'Reworded: the first line of every refusal is now "invalid transaction file, nothing was run".',
      tests: [
        'reads menu commands of accounts apart from servers',
        'reads menu commands only those it is given',
        'refuses an unknown live server',
        'refuses an unknown sender',
        'refuses an unknown receiver',
        'refuses a name that would break the line',
        'refuses a place without name in a live list',
        'refuses the amount 0',
        'refuses the amount -5',
        'refuses the amount +5',
        'refuses the amount 4.5',
        'refuses the amount 1e3',
        'refuses the amount 0x10',
        'refuses the amount ten',
        'refuses the amount 18446744073709551616',
        'refuses the amount 000',
        'refuses the amount ٣',
        'refuses the amount 5 5',
        'refuses an amount of a thousand digits',
        'refuses no amount',
        'refuses a thousands separator',
        'refuses a transaction without amount',
        'refuses a first row without a set',
        'refuses a set number that is not a whole number',
        'refuses a set without live list',
        'refuses an empty live list',
        'refuses a live list that changes inside a set',
        'refuses a set that returns after another',
        'refuses a transfer to oneself',
        'refuses text between transactions',
        'refuses an open parenthesis',
        'refuses a transaction in the second line of a cell',
        'refuses an open bracket',
        'refuses a flat row that is too short',
        'refuses a set number alone',
        'refuses semicolons between the cells of some rows alone',
        'refuses a quote that never ends, without hiding what follows',
        'refuses a quote at the end of the file',
        'refuses text behind a quote',
        'refuses a first row that is a transfer of strangers, and no header',
        'refuses a header that is not the first row',
        'refuses an unknown menu command',
        'refuses NextIteration',
        'refuses a command before the first set',
        'refuses a command that names an unknown server',
        'refuses a command that names an unknown account',
        'refuses a command without what it needs',
        'refuses a command with too much',
        'refuses a name that several differ from only in case',
        'refuses a long list of known names by its first ten',
        'refuses everything that is wrong at once, in the order of the lines, the first twenty in words',
        'refuses a file of broken quotes without reading it to the end',
        'large files 10,000 rows with one bad row in the middle are refused with its line',
      ],
    },
    {
      file: 'packages/ledger/src/records.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: ['the ledger record codec refuses nothing'],
    },
    {
      file: 'packages/metrics/src/metrics.test.ts',
      reason: 'Added: histograms, and the sum and count of each summary. The earlier series are unchanged.',
      tests: ['Prometheus gets the same figures, in seconds'],
    },
    {
      file: 'packages/replica/src/replica.test.ts',
      reason: 'Added: the position also has `index`, `origin` and `time`.',
      tests: ['after a restart all commands are applied again, from the one after those that the state holds'],
    },
    {
      file: 'packages/replica/src/replica.test.ts',
      reason:
        'Corrected: a command that never left the server fails with `definite: true`. Whether it has left depends on when the server notices the loss.',
      isRace: true,
      tests: ['without a majority `submit` and `sync` end, and say whether anything may have happened'],
    },
    {
      file: 'packages/replica/src/replica.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'a server of a new cluster that the others do not know says what to do, as the error that the package exports',
        'a replacement that the others do not know says what to do, as the error that the package exports',
        'a state that is said to hold more than the log has is refused when that is known',
        'a command that can not be sent is refused: undefined',
        'a command that can not be sent is refused: a bigint',
        'a command that can not be sent is refused: 1 MiB of text',
        'a wrong option is refused, and nothing is touched: {"after":-1}',
        'a wrong option is refused, and nothing is touched: {"patienceMs":null}',
        'a wrong option is refused, and nothing is touched: {"patienceMs":"5000"}',
        'a wrong option is refused, and nothing is touched: {}',
        'after a restart other servers in the options are refused by the store, which names both',
      ],
    },
    {
      file: 'packages/tokens/src/read-scheme.test.ts',
      reason: 'Reworded: `Reader` is a known spelling now, so it is refused as a duplicate.',
      tests: ['refuses an unknown key'],
    },
    {
      file: 'packages/tokens/src/read-scheme.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'refuses nothing',
        'refuses an empty list',
        'refuses two spellings at once',
        'refuses an id with NUL',
        'refuses an id of 1 MiB',
        'refuses an id that stands twice',
      ],
    },
    {
      file: 'packages/tokens/src/register-config.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'a cluster.yaml is refused in one line with a second document',
        'a cluster.yaml is refused with an access point that is no server: - { token: 1, writer: "h:3", readers: [] }',
        'a cluster.yaml is refused with an access point that is no server: - { token: 1, writer: "h:1", readers: ["h:2", "h:4"] }',
        'a replication scheme by itself is refused in one line: []',
      ],
    },
    {
      file: 'packages/tokens/src/token-codec.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: ['corrupt: another form'],
    },
    {
      file: 'packages/tokens/src/token-manager.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'is refused before anything is asked: an id of a megabyte',
        'is refused before anything is asked: a name that is too long',
      ],
    },
    {
      file: 'packages/tokens/src/validation.test.ts',
      reason: 'Reworded: the same refusal or result, in plainer words.',
      tests: [
        'ids 1: refused',
        'ids 2: refused',
        'ids 3: refused',
        'ids 4: refused',
        'ids 5: refused',
        'ids 7: refused',
        'names 0: refused',
      ],
    },
    {
      file: 'packages/ledger/src/records.test.ts',
      reason: 'Added: the record kind that this test takes for an unknown one.',
      tests: ['the ledger record codec refuses an unknown kind of the ledger'],
    },
  ],
  df7de959: [
    rewordedPreviews,
    ...tokenAdvice(),
    ...refusedWhileBusy,
    {
      file: 'packages/replica/src/replica.test.ts',
      reason: 'Added: a command may have 1.5 MiB, as in etcd, so this one is not refused for its size.',
      tests: ['a command that can not be sent is refused: 1 MiB of text'],
    },
    {
      file: 'apps/cli/src/shell/play/player.test.ts',
      reason: 'Added: a set begins by asking for the accounts, and the partial fake of this test lacks that call.',
      tests: ['a set that fails is the next one again, with the same ids, and its error speaks of those in the file'],
    },
    {
      file: 'packages/ledger/src/encoding/records.test.ts',
      reason: 'Added: the record kind that this test takes for an unknown one.',
      tests: ['the ledger record codec refuses an unknown kind of the ledger'],
    },
    {
      file: 'packages/ledger/src/file/transaction-file.test.ts',
      reason: 'Added: the menu command `OpenAccount`.',
      tests: ['refuses an unknown menu command'],
    },
    {
      file: 'apps/cli/src/shell/menu/interpreter.test.ts',
      reason: 'Added: the menu command `OpenAccount`.',
      tests: ['what a line would do now is said of every command'],
    },
    {
      file: 'apps/cli/src/shell/menu/parse.test.ts',
      reason: 'Added: the menu command `OpenAccount`.',
      tests: ['what can not be understood is answered with what would have been right Print S1'],
    },
    {
      file: 'packages/cluster/src/check-access.test.ts',
      reason: 'Accepted now: a rule may name an account that is opened later.',
      tests: ['access: { clients: { a: { debit: [S1, B] } } } is refused'],
    },
    {
      file: 'packages/cluster/src/check-access.test.ts',
      reason: 'Corrected: only register servers refuse it, because a key-value store may use such keys.',
      tests: ['access: { clients: { a: { write: [token/1] } } } is refused'],
    },
    {
      file: 'packages/replica/src/replay.test.ts',
      reason:
        'Corrected: a command that first threw and returns on replay is a warning, because the first release allowed it.',
      tests: [
        'with diskIo auto a throw is on disk when it is answered',
        'with diskIo async a throw is on disk when it is answered',
      ],
    },
    {
      file: 'packages/replica/src/replica.test.ts',
      reason:
        'Corrected: an unusable value of an option that the first release did not have is ignored with a warning.',
      tests: [
        'a wrong option is refused, and nothing is touched: {"quorumTimeoutMs":null}',
        'a wrong option is refused, and nothing is touched: {"diskIo":"fast"}',
        'a wrong option is refused, and nothing is touched: {"acceptChangedOutcomes":"no"}',
      ],
    },
  ],
  a0db18cf: [
    rewordedPreviews,
    ...tokenAdvice(),
    ...refusedWhileBusy,
    ...moneyCommands,
    {
      file: 'apps/kv-server/e2e/client.test.ts',
      reason:
        "Corrected: the lease of a write's `ttl` outlives its last key by a minute, because programs of 0.2.0 put a key under it again. The test waits for a minute too.",
      tests: [
        'the client embedded puts a registered key again, and leaves no lease of it or of a rewritten TTL',
        "the client on Synod's servers puts a registered key again, and leaves no lease of it or of a rewritten TTL",
        'the client on etcd (needs etcd) puts a registered key again, and leaves no lease of it or of a rewritten TTL',
      ],
      isRace: true,
    },
  ],
  '5a8709b2': [
    rewordedPreviews,
    ...tokenAdvice(),
    unknownMethod,
    ...refusedWhileBusy,
    ...moneyCommands,
    {
      file: 'packages/ledger/src/file/transaction-file.test.ts',
      reason: 'Corrected: a new account keeps the spelling of its name, as in 0.3.0.',
      tests: ['OpenAccount names its account as the ledger does, and refuses an invisible name unless it exists'],
    },
  ],
  '08a39da3': [startOver, ...tokenAdvice()],
  '732965d9': [
    startOver,
    ...tokenAdvice(),
    {
      file: 'packages/kv/src/client/locks/frozen-store.test.ts',
      reason: 'Corrected: the short wait refused a free lock, and broke programs of 0.5.0.',
      tests: ['calls with `timeoutMs: 0` give up on a frozen server long before the time limit of their client'],
    },
  ],
  '87e3de1f': [
    startOver,
    unknownMethod,
    {
      file: 'apps/kv-server/e2e/client.test.ts',
      reason: 'Added: the warning of a schedule that would keep more than 100,000 runs.',
      tests: [
        'the client embedded catches up one missed tick of a schedule, and runs each later one once on two workers',
        "the client on Synod's servers catches up one missed tick of a schedule, and runs each later one once on two workers",
        'the client on etcd (needs etcd) catches up one missed tick of a schedule, and runs each later one once on two workers',
      ],
      // The last one is skipped without etcd.
      isRace: true,
    },
    ownVersion,
  ],
  c9be9e24: [startOver, ownVersion],
  ebca1b4b: [startOver, ownVersion],
  '633e6b2b': [
    startOver,
    {
      file: 'apps/cli/e2e/tour.processes.test.ts',
      reason: 'Added: the tour ends with a write that finds no majority.',
      tests: [
        'the Next line leads through both systems at 80×24, and no pane or column moves',
        'the Next line leads through both systems at 140×40, and no pane or column moves',
      ],
    },
    ownVersion,
  ],
  '59ee8f70': [startOver, ownVersion],
  bf7976a1: [startOver, ownVersion],
  '2d04e986': [startOver, ownVersion],
  d2890315: [startOver, ownVersion],
};

/**
 * The errors of each release's programs where no type can serve two releases. The changelog has the remedy for each.
 *
 * @type {Record<string, string[]>}
 */
export const compileErrors = {
  d69f717: [
    "packages/replica/src/replica.test.ts(47,19): error TS18048: 'cluster.servers' is possibly 'undefined'.",
    "packages/replica/src/replica.test.ts(85,75): error TS18048: 'cluster.servers' is possibly 'undefined'.",
    "packages/replica/src/replica.test.ts(155,38): error TS18048: 'cluster.servers' is possibly 'undefined'.",
    "packages/replica/src/replica.test.ts(216,25): error TS18048: 'cluster.servers' is possibly 'undefined'.",
    "packages/replica/src/replica.test.ts(216,75): error TS18048: 'cluster.servers' is possibly 'undefined'.",
    "packages/replica/src/testing/words.ts(55,24): error TS2532: Object is possibly 'undefined'.",
  ],
  a0db18cf: [
    "packages/replica/src/first-release.test.ts(155,10): error TS18048: 'founder.servers' is possibly 'undefined'.",
    lacksDiverged(17),
  ],
  '5a8709b2': [
    // All but the table of codes use `@synod/kernel/internal/error-fields`, which is no part of the promise.
    "packages/kernel/src/error-fields.test.ts(10,23): error TS2353: Object literal may only specify known properties, and 'isAboutTls' does not exist in type 'ErrorFields'.",
    lacksDiverged(18),
    "packages/rpc/src/errors/wire-errors.test.ts(119,70): error TS2353: Object literal may only specify known properties, and 'isAboutTls' does not exist in type 'ErrorFields'.",
    'packages/rpc/src/errors/wire-errors.test.ts(123,8): error TS2769: No overload matches this call.',
    "packages/rpc/src/errors/wire-errors.test.ts(133,74): error TS2345: Argument of type '(code: any, details: any, fields: any) => void' is not assignable to parameter of type '(arg: [Status, string, ErrorFields], done: DoneFn_2) => void | TestReturnValuePromise | TestReturnValueGenerator | undefined'.",
    "packages/rpc/src/errors/wire-errors.test.ts(133,75): error TS7006: Parameter 'code' implicitly has an 'any' type.",
    "packages/rpc/src/errors/wire-errors.test.ts(133,81): error TS7006: Parameter 'details' implicitly has an 'any' type.",
    "packages/rpc/src/errors/wire-errors.test.ts(133,90): error TS7006: Parameter 'fields' implicitly has an 'any' type.",
    "packages/transport/src/ledger/ledger-connection.test.ts(19,72): error TS2353: Object literal may only specify known properties, and 'unservedService' does not exist in type 'ErrorFields'.",
  ],
  '2d04e986': [
    // `Page.omitted` is `@internal`, and so no part of the promise.
    "packages/transport/src/register/audible-part.test.ts(47,62): error TS2741: Property 'timestamp' is missing in type '{ cell: { counter: number; writer: string; incarnation: string; value: undefined; }; number: number; key: string; }' but required in type '{ readonly key: string; readonly timestamp: Timestamp; }'.",
  ],
};

/**
 * A table of all error codes lacks the one that is new.
 *
 * @param {number} line
 */
function lacksDiverged(line) {
  return `packages/rpc/src/errors/wire-errors.test.ts(${line},9): error TS2741: Property 'diverged' is missing in type '{ invalid_argument: status.INVALID_ARGUMENT; unknown_server: status.NOT_FOUND; unknown_account: status.NOT_FOUND; wrong_home: status.FAILED_PRECONDITION; unknown_key: status.NOT_FOUND; unknown_token: status.NOT_FOUND; ... 23 more ...; internal: status.INTERNAL; }' but required in type 'Record<ErrorCode, Status>'.`;
}

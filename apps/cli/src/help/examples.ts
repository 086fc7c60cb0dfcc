/** One use of a command, as its help shows it. */
export interface Example {
  /** The description of the example, in at most 76 characters. */
  readonly purpose: string;
  /** The command line of the example. The help wraps a long line. */
  readonly line: string;
}

/** The examples of each command, by its full name. A test parses them all, and fails if a command has none. */
export const examples: Readonly<Record<string, readonly Example[]>> = {
  synod: [
    { purpose: 'Start a bank and token servers, and watch them', line: 'synod up --tokens' },
    { purpose: 'Show the flags and examples of a command', line: 'synod help token write' },
  ],
  'synod up': [
    {
      purpose: 'Play your own transaction file, with token servers beside the bank',
      line: 'synod up --tokens transfers.csv',
    },
    { purpose: 'Start a key-value store, and keep its data', line: 'synod up --kv --data data' },
  ],
  'synod run': [
    { purpose: 'Play the built-in example', line: 'synod run' },
    { purpose: 'Play your own file, and print the result as JSON', line: 'synod run transfers.csv --json' },
  ],
  'synod playground': [
    { purpose: 'Open the lessons in a browser', line: 'synod playground' },
    { purpose: 'Save the page without opening it', line: 'synod playground --out playground.html --no-open' },
  ],
  'synod kv': [
    { purpose: 'Write a key', line: 'synod kv put greeting hello --connect 127.0.0.1:2379' },
    { purpose: 'Read it back', line: 'synod kv get greeting --connect 127.0.0.1:2379' },
  ],
  'synod kv get': [
    { purpose: 'Read a key', line: 'synod kv get greeting --connect 127.0.0.1:2379' },
    { purpose: 'Read it from the shared store of a running program', line: 'synod kv get greeting --data data' },
  ],
  'synod kv put': [
    { purpose: 'Write a key', line: 'synod kv put greeting hello --connect 127.0.0.1:2379' },
    {
      purpose: 'Write a key that expires after a minute',
      line: 'synod kv put maintenance on --ttl 60 --connect 127.0.0.1:2379',
    },
  ],
  'synod kv delete': [
    {
      purpose: 'Delete all keys that begin with cache/',
      line: 'synod kv delete cache/ --prefix --connect 127.0.0.1:2379',
    },
  ],
  'synod kv list': [
    { purpose: 'List the keys that begin with settings/', line: 'synod kv list settings/ --connect 127.0.0.1:2379' },
  ],
  'synod kv watch': [
    {
      purpose: 'Print each change of a key that begins with settings/',
      line: 'synod kv watch settings/ --prefix --connect 127.0.0.1:2379',
    },
  ],
  'synod kv leases': [{ purpose: 'List the leases', line: 'synod kv leases --connect 127.0.0.1:2379' }],
  'synod kv locks': [{ purpose: 'See who holds each lock', line: 'synod kv locks --connect 127.0.0.1:2379' }],
  'synod kv lock': [
    {
      purpose: 'Run a script while holding the lock "deploy"',
      line: 'synod kv lock deploy --connect 127.0.0.1:2379 -- ./deploy.sh',
    },
  ],
  'synod kv jobs': [
    { purpose: 'List the runs of the job "invoices"', line: 'synod kv jobs invoices --data data' },
    { purpose: 'Queue a run of that job', line: 'synod kv jobs run invoices --data data' },
  ],
  'synod kv import': [
    {
      purpose: 'Copy the store at port 12379 into the empty one at port 2379',
      line: 'synod kv import --from 127.0.0.1:12379 --connect 127.0.0.1:2379',
    },
  ],
  'synod account': [
    { purpose: 'List the accounts and their balances', line: 'synod account list --config cluster.yaml' },
  ],
  'synod account open': [
    {
      purpose: 'Open two accounts whose transfers the server S2 executes',
      line: 'synod account open ann bob --home S2 --config cluster.yaml',
    },
  ],
  'synod account list': [
    { purpose: 'List the accounts and their balances', line: 'synod account list --config cluster.yaml' },
  ],
  'synod account balance': [{ purpose: "Read ann's balance", line: 'synod account balance ann --config cluster.yaml' }],
  'synod account statement': [
    {
      purpose: "Show the last ten movements of ann's account",
      line: 'synod account statement ann --last 10 --config cluster.yaml',
    },
    {
      purpose: 'Print those since May 2026 for a spreadsheet',
      line: 'synod account statement ann --since 2026-05 --csv --config cluster.yaml',
    },
  ],
  'synod account lookup': [
    {
      purpose: "See what became of ann's transfer with the id rent-05",
      line: 'synod account lookup ann rent-05 --config cluster.yaml',
    },
  ],
  'synod account pending': [
    { purpose: "List ann's transfers that wait for money", line: 'synod account pending ann --config cluster.yaml' },
  ],
  'synod account withdraw': [
    {
      purpose: "Cancel ann's pending transfer with the id rent-05",
      line: 'synod account withdraw ann rent-05 --config cluster.yaml',
    },
  ],
  'synod transfer': [
    { purpose: 'Pay 45 from ann to bob', line: 'synod transfer ann bob 45 --config cluster.yaml' },
    {
      purpose: 'Pay at most once, and succeed only if a block holds the transfer',
      line: 'synod transfer ann bob 45 --id rent-05 --require-commit --config cluster.yaml',
    },
  ],
  'synod token': [
    { purpose: 'List the tokens', line: 'synod token list --config tokens.yaml' },
    { purpose: 'Read the token 101', line: 'synod token read --id 101 --config tokens.yaml' },
  ],
  'synod token create': [
    {
      purpose: 'Create the token 101, which the token scheme lists',
      line: 'synod token create --id 101 --config tokens.yaml',
    },
  ],
  'synod token drop': [{ purpose: 'Drop the token 101', line: 'synod token drop --id 101 --config tokens.yaml' }],
  'synod token write': [
    {
      purpose: 'Give the token 101 a name and a search range',
      line: 'synod token write --id 101 --name abc --low 1 --mid 5 --high 25 --config tokens.yaml',
    },
  ],
  'synod token read': [
    { purpose: 'Read the token 101', line: 'synod token read --id 101 --config tokens.yaml' },
    {
      purpose: 'Read it through one particular server',
      line: 'synod token read --id 101 --host 127.0.0.1 --port 8103',
    },
  ],
  'synod token list': [
    { purpose: 'List the tokens of the whole cluster', line: 'synod token list --config tokens.yaml' },
  ],
  'synod get': [{ purpose: 'Read the register "greeting"', line: 'synod get greeting --config cluster.yaml' }],
  'synod put': [
    { purpose: 'Write a text', line: 'synod put greeting hello --config cluster.yaml' },
    { purpose: 'Write the contents of a file', line: 'synod put logo --file logo.png --config cluster.yaml' },
  ],
  'synod delete': [
    { purpose: 'Delete the value of the register "greeting"', line: 'synod delete greeting --config cluster.yaml' },
  ],
  'synod watch': [{ purpose: 'Follow the register "greeting"', line: 'synod watch greeting --config cluster.yaml' }],
  'synod init': [
    { purpose: 'Configure a bank of five servers in the directory "bank"', line: 'synod init bank --servers 5' },
    { purpose: 'Configure a key-value store in the directory "store"', line: 'synod init store --kv' },
  ],
  'synod certs': [
    { purpose: 'Issue a certificate for the server S4', line: 'synod certs S4 --host db4.example.com --out certs' },
    { purpose: 'Issue one for the client "billing"', line: 'synod certs --client billing --out certs' },
  ],
  'synod status': [
    { purpose: 'Check the servers that a configuration lists', line: 'synod status --config cluster.yaml' },
    {
      purpose: 'Find all servers through one of them, and print JSON',
      line: 'synod status --connect 127.0.0.1:7001 --json',
    },
  ],
  'synod tui': [{ purpose: 'Watch a running cluster', line: 'synod tui --config cluster.yaml' }],
  'synod cluster': [{ purpose: 'List the members', line: 'synod cluster list --connect 127.0.0.1:7001' }],
  'synod cluster list': [{ purpose: 'List the members', line: 'synod cluster list --connect 127.0.0.1:7001' }],
  'synod cluster add': [
    {
      purpose: 'Add the server S4, which listens on port 7004',
      line: 'synod cluster add S4 127.0.0.1:7004 --connect 127.0.0.1:7001',
    },
  ],
  'synod cluster remove': [
    { purpose: 'Remove the server S2', line: 'synod cluster remove S2 --connect 127.0.0.1:7001' },
  ],
  'synod cluster replace': [
    {
      purpose: 'Let the new server at port 7003 take the place of S3',
      line: 'synod cluster replace S3 127.0.0.1:7003',
    },
  ],
  'synod cluster apply': [
    {
      purpose: 'See what a new configuration would change',
      line: 'synod cluster apply new.yaml --dry-run --connect 127.0.0.1:7001',
    },
    { purpose: 'Make those changes', line: 'synod cluster apply new.yaml --connect 127.0.0.1:7001' },
  ],
  'synod cluster repair': [
    {
      purpose: 'Bring the stale copies of all registers up to date',
      line: 'synod cluster repair --config cluster.yaml',
    },
  ],
  'synod backup': [
    { purpose: 'Back up a running cluster', line: 'synod backup --connect 127.0.0.1:7001 --out monday.backup' },
    {
      purpose: 'Back up a single-node store from its data directory',
      line: 'synod backup --data data --out monday.backup',
    },
  ],
  'synod restore': [
    { purpose: 'Restore a single-node store', line: 'synod restore monday.backup --data restored' },
    {
      purpose: 'Restore the server S1 of a cluster',
      line: 'synod restore monday.backup --config cluster.yaml --id S1 --data data/S1',
    },
  ],
  'synod recover': [
    {
      purpose: 'Make a new cluster from the disk of S1',
      line: 'synod recover data/S1 --config cluster.yaml --out recovered',
    },
  ],
  'synod verify': [
    { purpose: 'Check the disk of a stopped server', line: 'synod verify data/S1' },
    { purpose: 'Check a backup', line: 'synod verify monday.backup' },
  ],
  'synod simulate': [
    { purpose: 'Simulate the bank with twenty seeds', line: 'synod simulate ledger --seeds 1..20' },
    { purpose: 'Save one run for synod replay', line: 'synod simulate register --seeds 7 --trace trace.json' },
  ],
  'synod replay': [
    { purpose: 'Step through a run that synod simulate has saved', line: 'synod replay trace.json --step' },
  ],
  'synod torture': [
    { purpose: 'Test a key-value store under faults for half a minute', line: 'synod torture kv --seconds 30' },
  ],
  'synod record': [
    {
      purpose: 'Start three servers, and record five seconds of operations',
      line: 'synod record --history history.jsonl --seconds 5',
    },
  ],
  'synod check': [
    { purpose: 'Check a history that synod record has written', line: 'synod check history.jsonl' },
    { purpose: 'Audit a dump that synod run has written', line: 'synod check --ledger dump.json' },
  ],
  'synod silence': [
    {
      purpose: 'Make one server silent about the token 101',
      line: 'synod silence --token 101 --host 127.0.0.1 --port 8103',
    },
  ],
  'synod unsilence': [
    { purpose: 'Lift all silences of one server', line: 'synod unsilence --host 127.0.0.1 --port 8103' },
  ],
  'synod bench': [
    { purpose: 'Measure the bank', line: 'synod bench ledger' },
    {
      purpose: 'Measure a key-value store where nine of ten operations are reads',
      line: 'synod bench kv --read-share 0.9',
    },
  ],
  'synod completion': [
    { purpose: 'Turn on completion in the bash that is running', line: 'source <(synod completion bash)' },
    { purpose: 'Install it for fish', line: 'synod completion fish > ~/.config/fish/completions/synod.fish' },
  ],
  'synod version': [{ purpose: 'Print the version', line: 'synod version' }],
};

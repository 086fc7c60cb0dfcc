// Mistakes in the wire formats. Each, put into the source, must be noticed by the test it names; see tools/mutants/mutants.mjs.

export const mutants = [
  {
    name: 'a group whose first part an earlier release would pay',
    rule: 'a server of an earlier release refuses a group',
    file: 'src/ledger/transfer-wire.ts',
    find: "group ? { id: '', from: transfer.from, to: '', amount: 0n } : transfer,",
    replace: 'group?.transfers[0] ?? transfer,',
    killedBy: { file: 'src/ledger/transfer-wire.test.ts', test: 'finds no transfer to execute' },
  },
];

// Histories that have shown a fault. Each is stored with all its choices, so that no change to what a seed draws can
// alter it. To add one, copy the start and the steps that a failure prints.

/** @type {import('./aging.mjs').StoredCase[]} */
export const storedCases = [
  // S1 is replaced twice, and must keep running when the new disks of S2 and S3 meet its first replacement again.
  {
    title: 'a ledger replays past replacements',
    start: { system: 'ledger', size: 3, usesTls: true, beginsOnRelease: true },
    steps: [
      { name: 'upgrade', id: 'S1', choices: {} },
      { name: 'restart', id: 'S1', choices: { kills: false } },
      // S1 is replaced twice.
      { name: 'replace', id: 'S1', choices: { kills: false, through: 'S3' } },
      { name: 'replace', id: 'S1', choices: { kills: true, through: 'S3' } },
      { name: 'restartAll', id: 'S1', choices: { kills: true } },
      // Each new disk of S2 and S3 fetches the chain, which has both replacements.
      { name: 'replaceElsewhere', id: 'S2', choices: { kills: false, through: 'S3' } },
      { name: 'replace', id: 'S2', choices: { kills: false, through: 'S1' } },
      { name: 'replaceElsewhere', id: 'S2', choices: { kills: true, through: 'S3' } },
      { name: 'replace', id: 'S3', choices: { kills: false, through: 'S1' } },
      { name: 'replace', id: 'S3', choices: { kills: true, through: 'S1' } },
      { name: 'replace', id: 'S3', choices: { kills: false, through: 'S1' } },
      { name: 'replace', id: 'S3', choices: { kills: true, through: 'S1' } },
      { name: 'replace', id: 'S3', choices: { kills: false, through: 'S2' } },
      { name: 'restart', id: 'S2', choices: { kills: false } },
      { name: 'replace', id: 'S1', choices: { kills: false, through: 'S3' } },
    ],
  },
  // S3 is replaced and then moved. The new disk of S1 takes the layout from S3, and must dial its present address.
  {
    title: 'a replaced register server moves',
    start: { system: 'registers', size: 5, usesTls: false, beginsOnRelease: false },
    steps: [
      { name: 'restart', id: 'S4', choices: { kills: false } },
      // S3 gets a second and a third address, and then answers the new disk of S1 first.
      { name: 'replaceElsewhere', id: 'S3', choices: { kills: true, through: 'S2' } },
      { name: 'moveRegisterServer', id: 'S3', choices: { kills: true, through: 'S1' } },
      { name: 'loseDisk', id: 'S1', choices: { firstPeer: 'S3' } },
      // The remaining steps only age the cluster further.
      {
        name: 'removeRegisterServer',
        id: 'S1',
        choices: { isDead: true, kills: true, sharedSuccessor: 'S4', through: 'S3' },
      },
      { name: 'replaceElsewhere', id: 'S3', choices: { kills: false, through: 'S2' } },
      { name: 'restart', id: 'S3', choices: { kills: true } },
      { name: 'sleep', id: 'S3', choices: { kills: true } },
      { name: 'restart', id: 'S5', choices: { kills: false } },
      { name: 'addRegisterServer', id: 'S6', choices: { getsNewAddress: false, through: 'S4' } },
      { name: 'recover', id: 'S6', choices: { hasSecondSurvivor: false } },
      { name: 'replaceElsewhere', id: 'S2', choices: { kills: true, through: 'S6' } },
      { name: 'addRegisterServer', id: 'S1', choices: { getsNewAddress: false, through: 'S3' } },
      { name: 'loseDisk', id: 'S1', choices: { firstPeer: 'S3' } },
    ],
  },
  // S2 is replaced, and later joins on an empty disk beside a lagging peer that still has the record of that replacement.
  {
    title: 'a replaced key-value server joins again',
    start: { system: 'store', size: 5, usesTls: false, beginsOnRelease: false },
    steps: [
      // S1 sees the replacement of S2, sleeps through its removal, and is the first peer that its empty disk reaches.
      { name: 'replace', id: 'S2', choices: { kills: true, through: 'S1' } },
      { name: 'sleep', id: 'S1', choices: { kills: true } },
      { name: 'loseDiskAndWake', id: 'S2', choices: { through: 'S3' } },
      // The remaining steps only age the cluster further.
      { name: 'replaceElsewhere', id: 'S5', choices: { kills: true, through: 'S2' } },
      { name: 'sleep', id: 'S3', choices: { kills: true } },
      { name: 'recover', id: 'S5', choices: { hasSecondSurvivor: true, secondSurvivor: 'S1' } },
      { name: 'replace', id: 'S2', choices: { kills: false, through: 'S4' } },
      { name: 'move', id: 'S4', choices: { kills: true, through: 'S3' } },
      { name: 'replace', id: 'S3', choices: { kills: true, through: 'S1' } },
      { name: 'recover', id: 'S3', choices: { hasSecondSurvivor: true, secondSurvivor: 'S4' } },
      { name: 'sleep', id: 'S2', choices: { kills: true } },
      { name: 'loseDisk', id: 'S5', choices: { through: 'S4' } },
      { name: 'loseDisk', id: 'S5', choices: { through: 'S4' } },
      { name: 'loseDisk', id: 'S5', choices: { through: 'S4' } },
      { name: 'wake', id: 'S2', choices: {} },
    ],
  },
  {
    title: 'a key-value server misses the first change of members',
    start: { system: 'store', size: 5, usesTls: false, beginsOnRelease: false },
    steps: [
      { name: 'sleep', id: 'S2', choices: { kills: false } },
      { name: 'add', id: 'S6', choices: { getsNewAddress: false } },
      { name: 'wake', id: 'S2', choices: {} },
      // The operator keeps `--join` for later starts, so S2 must also restart with it after catching up.
      { name: 'restart', id: 'S2', choices: { kills: false } },
    ],
  },
];

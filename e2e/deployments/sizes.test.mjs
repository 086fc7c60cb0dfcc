// The example service goes through the table "How many instances" of docs/operating/instances.md.
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { Deployment } from './deployment.mjs';

jest.setTimeout(300_000);

const sizes = [
  { name: 'one instance', count: 1, voters: 1 },
  { name: 'one instance that began alone', count: 1, voters: 3, beganAlone: true },
  { name: 'two instances', count: 2, voters: 2 },
  { name: 'three instances', count: 3, voters: 3 },
  { name: 'five instances', count: 5, voters: 3 },
];
const [one, formerlyAlone, two, three, five] = sizes;

let deployment;
beforeEach(() => {
  deployment = new Deployment();
});
afterEach(() => deployment.close());

const volumesOf = (services) => services.map(({ volume }) => volume);
const allSay = (pattern) => Promise.all(deployment.running.map((service) => service.says(pattern)));

/** The volumes on which these instances come back. */
function nextVolumes(kind, services) {
  return kind === 'lasting' ? volumesOf(services) : deployment.emptyVolumes(services.length);
}

/** The first deployment. As the manual advises, later instances may not found a cluster. */
async function deploy({ count, voters, beganAlone }) {
  const volumes = deployment.emptyVolumes(count);
  if (beganAlone) {
    await deployment.launchAlone(volumes[0]);
    await deployment.assertIntactAfter('a start alone');
    await deployment.stop(deployment.running);
    deployment.settings.FOUND = 'false';
  }
  deployment.settings.VOTERS = String(voters);
  await deployment.start(volumes);
  deployment.settings.FOUND = 'false';
  await deployment.assertIntactAfter('the first deployment');
}

describe.each(sizes)('$name', (size) => {
  // An additional instance has a new volume of either kind, so this covers both rows of a size.
  test('no write is lost in a rolling update with a surge, in blue/green, or in scaling up and down', async () => {
    await deploy(size);
    await deployment.rollWithSurge();
    await deployment.assertIntactAfter('a rolling update');
    await deployment.switchBlueGreen();
    await deployment.assertIntactAfter('blue/green');
    await deployment.start(deployment.emptyVolumes(1));
    await deployment.assertIntactAfter('scaling up');
    await deployment.stop(deployment.running.slice(-1));
    await deployment.assertIntactAfter('scaling down');
  });

  test('on lasting volumes, no write is lost when all stop or all crash', async () => {
    await deploy(size);
    const volumes = volumesOf(deployment.running);
    await deployment.stop(deployment.running);
    await deployment.start(volumes);
    await deployment.assertIntactAfter('a full stop');
    await deployment.kill(deployment.running);
    await deployment.start(volumes);
    await deployment.assertIntactAfter('a crash of all');
  });
});

describe.each([one, two, three, five])('$name on empty volumes', (size) => {
  test('a full stop loses everything: new instances wait, or found an empty cluster if they may', async () => {
    await deploy(size);
    await deployment.stop(deployment.running);
    await deployment.launch(deployment.emptyVolumes(size.count));
    await allSay(/^not ready: .*`found`/);
    await deployment.stop(deployment.running);

    const formerKeys = deployment.forgetWrites();
    deployment.settings.FOUND = 'true';
    await deploy(size);
    const notes = await deployment.running[0].notes();
    expect(notes.filter(({ key }) => formerKeys.includes(key))).toEqual([]);
  });
});

describe.each(['lasting', 'empty'])('on %s volumes', (kind) => {
  /** A rolling update without a surge. */
  async function restartInTurn() {
    for (const old of deployment.running) {
      await deployment.stop([old]);
      await deployment.start(nextVolumes(kind, [old]));
    }
  }

  test.each([three, five])('$name survive the crash of a voter, and an update without a surge', async (size) => {
    await deploy(size);
    const { voters } = await deployment.roles();
    const crashed = voters.slice(0, 1);
    await deployment.kill(crashed);
    await deployment.assertIntactAfter('a crash');
    await deployment.start(nextVolumes(kind, crashed));
    await restartInTurn();
    await deployment.assertIntactAfter('a rolling update');
  });

  test('five instances scale to three by stopping two voters at once, and back', async () => {
    await deploy(five);
    const { voters } = await deployment.roles();
    const surplus = voters.slice(0, 2);
    await deployment.stop(surplus);
    await deployment.assertIntactAfter('scaling down');
    await deployment.start(nextVolumes(kind, surplus));
    await deployment.assertIntactAfter('scaling up');
  });

  test('three instances scale to two, to one and back, with `voters` never above their number', async () => {
    async function rollOut(voters) {
      deployment.settings.VOTERS = String(voters);
      if (kind === 'lasting') await restartInTurn();
      else await deployment.rollWithSurge();
    }

    await deploy(three);
    const stopped = [];
    for (const count of [2, 1]) {
      await rollOut(count);
      const { voters } = await deployment.roles();
      await deployment.stop([voters[0]]);
      stopped.push(voters[0]);
      await deployment.assertIntactAfter(`scaling down to ${count}`);
    }
    await deployment.start(nextVolumes(kind, stopped));
    await rollOut(3);
    await deployment.assertIntactAfter('scaling up');
    await until(async () => (await deployment.roles()).voters.length === 3, 'all three vote');
  });
});

describe.each(['stop', 'kill'])('after a %s of one of two instances', (ending) => {
  test('the other waits until it is back on its lasting volume', async () => {
    await deploy(two);
    const [absent] = deployment.running;
    await deployment[ending]([absent]);
    await allSay(/^not ready/);
    await deployment.start([absent.volume]);
    await deployment.assertIntactAfter('its return');
  });

  test("an empty one cannot replace it, and `recover` finds every write on the other's volume", async () => {
    await deploy(two);
    const [lost, survivor] = deployment.running;
    await deployment[ending]([lost]);
    await deployment.launch(deployment.emptyVolumes(1));
    await allSay(/^not ready: .*synod recover/);
    await deployment.stop(deployment.running);
    const recovered = await deployment.recover(survivor.volume);
    await deployment.start([recovered, ...deployment.emptyVolumes(1)]);
    await deployment.assertIntactAfter('the recovery');
  });
});

test('a store that began alone no longer shrinks by a stop once it has had three instances', async () => {
  await deploy(formerlyAlone);
  await deployment.start(deployment.emptyVolumes(2));
  const [, second, third] = deployment.running;
  await deployment.stop([third]);
  await deployment.stop([second]);
  await allSay(/^not ready/);
  await deployment.start([second.volume]);
  await deployment.assertIntactAfter('the return of a voter');
});

test('after scaling from five to none to three, the instances name the absent voters, and serve once those are back', async () => {
  await deploy(five);
  const { voters, learners } = await deployment.roles();
  const [present, ...absent] = voters;
  // The learners stop first, so that the votes stay where they are.
  await deployment.stop(learners);
  await deployment.stop(voters);
  await deployment.launch(volumesOf([present, ...learners]));
  for (const { place } of absent) await allSay(new RegExp(`^not ready: .*${place.address}`));
  await deployment.start(volumesOf(absent));
  await deployment.assertIntactAfter('the return of the voters');
});

// A seeded operator takes one cluster of real servers through many runbooks, while one client writes.
// A seed fixes the cluster's traits and the steps, but not the races between the servers.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildRelease } from '../build.mjs';
import { releases } from '../releases.mjs';
import { Checks } from './checks.mjs';
import { Cluster } from './cluster.mjs';
import { Dice } from './dice.mjs';
import { bootstrap } from './runbooks.mjs';
import { candidatesFor, kinds } from './steps.mjs';

/** @typedef {import('./cluster.mjs').System} System */
/** @typedef {{ number: number, name: string, id: string }} Step `number` names the stream of the step's own choices */

const stepsPerSeed = 14;

/** How many steps a sleeper misses at least. */
const shortestSleep = 2;

/** A bound for one seed, with room for building the last release. */
export const longestSeedMs = 20 * 60_000;

/** @param {System} system @param {number} seed */
export function traitsOf(system, seed) {
  const dice = new Dice(seed, `${system} traits`);
  return { system, size: dice.pick([3, 5, 5]), usesTls: dice.chance(1 / 3), beginsOnRelease: dice.chance(1 / 3) };
}

/**
 * Runs one seed. A failure lists the steps and the command that repeats them, and keeps the servers' directories.
 *
 * @param {System} system
 * @param {number} seed
 * @param {string} [script] steps as a failure prints them, to take in place of the seed's
 */
export async function age(system, seed, script) {
  const traits = traitsOf(system, seed);
  const given = script?.match(/\S+/g)?.map(parseStep);
  const beginsOnRelease = given ? given[0]?.name === 'upgrade' : traits.beginsOnRelease;
  const release = beginsOnRelease ? buildRelease(releases.at(-1) ?? assert.fail('no release')) : undefined;
  const cluster = new Cluster(mkdtempSync(join(tmpdir(), `synod-aging-${system}-${seed}-`)), traits);
  if (release) cluster.operator.installed = release;
  const checks = new Checks(cluster);
  /** @type {Step[]} */
  const taken = [];
  try {
    await bootstrap(cluster);
    await cluster.writer.start();
    await checks.run();
    for (const step of given ?? drawSteps(cluster, seed, beginsOnRelease)) {
      taken.push(step);
      await take(step, cluster, seed);
      await checks.run();
    }
  } catch (error) {
    throw new Error(describeFailure(error, cluster, seed, taken), { cause: error });
  } finally {
    await cluster.operator.close();
    await cluster.writer.stop();
  }
  rmSync(cluster.folder, { recursive: true });
}

/** @param {Step} step @param {Cluster} cluster @param {number} seed */
async function take({ number, name, id }, cluster, seed) {
  const kind = kindOf(name);
  assert.ok(candidatesFor(kind, cluster).includes(id), `the manual does not allow ${name} for ${id} now`);
  await kind.runbook(cluster, id, new Dice(seed, `step ${number}`));
}

/**
 * Draws each step when the one before has been taken, because the cluster's state decides which steps are allowed.
 *
 * @param {Cluster} cluster
 * @param {number} seed
 * @param {boolean} beginsOnRelease
 * @returns {Generator<Step>}
 */
function* drawSteps(cluster, seed, beginsOnRelease) {
  const dice = new Dice(seed, `${cluster.system} steps`);
  if (beginsOnRelease) yield { number: 0, name: 'upgrade', id: 'S1' };
  /** @type {Step[]} */
  const drawn = [];
  while (drawn.length < stepsPerSeed) {
    const step = drawStep(cluster, dice, drawn);
    drawn.push(step);
    yield step;
  }
  if (cluster.sleeper !== undefined) yield { number: stepsPerSeed + 1, name: 'wake', id: cluster.sleeper };
}

/** @param {Cluster} cluster @param {Dice} dice @param {Step[]} earlier @returns {Step} */
function drawStep(cluster, dice, earlier) {
  const mustSleepOn = earlier.slice(-shortestSleep).some(({ name }) => name === 'sleep');
  const choices = Object.entries(kinds).flatMap(([name, kind]) => {
    const ids = candidatesFor(kind, cluster).filter((id) => !(mustSleepOn && id === cluster.sleeper));
    return ids.length === 0 ? [] : Array.from({ length: kind.weight }, () => ({ name, ids }));
  });
  const { name, ids } = dice.pick(choices);
  // Half of the steps hit the server of the step before, because faults hide in repetition.
  const previous = ids.find((id) => id === earlier.at(-1)?.id);
  const id = previous !== undefined && dice.chance(0.5) ? previous : dice.pick(ids);
  return { number: earlier.length + 1, name, id };
}

/** @param {string} name */
function kindOf(name) {
  return kinds[name] ?? assert.fail(`there is no step "${name}"`);
}

/** @param {Step} step */
function formatStep({ number, name, id }) {
  return `${number}:${name}:${id}`;
}

/** @param {string} text @returns {Step} */
function parseStep(text) {
  const [, number, name, id] = /^(\d+):(\w+):(S\d)$/.exec(text) ?? [];
  assert.ok(number && name && id && name in kinds, `"${text}" is not a step such as 3:replace:S1`);
  return { number: Number(number), name, id };
}

/** @param {unknown} error @param {Cluster} cluster @param {number} seed @param {Step[]} taken */
function describeFailure(error, cluster, seed, taken) {
  const { system, size, usesTls } = traitsOf(cluster.system, seed);
  const steps = taken.map((step) => {
    const [page, heading] = kindOf(step.name).follows;
    return `  ${formatStep(step)} follows "${heading}" in ${join('docs/operating', page)}.md`;
  });
  const variables = `SYSTEM=${system} SEED=${seed} STEPS='${taken.map(formatStep).join(' ')}'`;
  const exits = cluster.operator.unexpectedExits();
  const lines = [
    `Seed ${seed} of ${system} began with ${size} servers, ${usesTls ? 'with' : 'without'} TLS, and failed after:`,
    ...steps,
    String(error),
    // A command may have failed only because a server had exited.
    String(error).includes(exits) ? '' : exits,
    `The directories and logs are in ${cluster.folder}. To repeat the steps, or only some of them:`,
    `  ${variables} node tools/jest/run.mjs releases/aging`,
  ];
  return lines.filter((line) => line !== '').join('\n');
}

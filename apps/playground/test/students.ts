// Works on an exercise through the player, without a browser.
import type { RuleName } from '../src/run/script.js';
import { shownMessage, type Player } from '../src/ui/player.js';
import { describeMessage } from '../src/ui/view.js';
import { patched } from './patched.js';
import { mostStepsForwards, solutions, type Step } from './solutions.js';

async function stepUntil(player: Player, wanted: RegExp): Promise<void> {
  for (let count = 0; count < mostStepsForwards; count++) {
    await player.stepForward();
    const message = shownMessage(player.getState());
    if (message && wanted.test(describeMessage(message))) return;
  }
  throw new Error(`no message matches ${wanted}`);
}

export async function carryOut(player: Player, steps: readonly Step[]): Promise<Player> {
  for (const step of steps) {
    if (step === 'play') player.play();
    else if (step instanceof RegExp) await stepUntil(player, step);
    else await player.act(step);
    while (player.getState().motion === 'playing') await player.tick(1_000);
    // Outside an exercise, the next action would start a time that rests.
    if (!player.getState().exercise) player.pause();
  }
  return player;
}

export async function opened(address: string): Promise<Player> {
  const player = await patched.Player.create();
  await player.openAddress(address);
  return player;
}

/** By default, the attempt solves the exercise. */
export async function attempt(rule: RuleName, steps = solutions[rule]): Promise<Player> {
  return carryOut(await opened(`#exercise=${rule}`), steps);
}

// There is one exercise for each rule. The rule is off, nothing is scripted, and a student must cause the harm.
import { rules } from '../run/rules.js';
import type { RuleName, Setup } from '../run/script.js';

interface Exercise {
  readonly title: string;
  readonly goal: string;
  /** The first gives the idea, and the others give the steps. The page adds a last one, which leads to the lesson. */
  readonly hints: readonly string[];
}

/** No lesson has this seed, so a branch of a lesson cannot pass for an exercise. */
const exerciseSeed = 2;

const fork = 'Make two servers commit different blocks at the same height.';

const payments =
  'The two blocks must differ. Transfer 10 from S1 to S2, and 20 from S3 to S2. A later transfer of 150 is more than its sender has, so the sender starts a round for its earlier payment.';

export const exercises: Readonly<Record<RuleName, Exercise>> = {
  'adopt-block': {
    title: 'Ignore an accepted block',
    goal: fork,
    hints: [
      'Let S1 commit a block with the vote of S2, but let nobody hear of that commit. What will S3 propose for the same height?',
      payments,
      'Use “Split …” with only S3 ticked, and transfer 150 from S1 to S2. Then step forwards until “accepted from S2 to S1” has arrived.',
      'S1 is about to commit. Before it can say so, split with only S1 ticked. Then transfer 150 from S3 to S2, and play.',
    ],
  },
  'keep-promise': {
    title: 'Break a promise',
    goal: fork,
    hints: [
      'Let the rounds of S1 and S3 overlap, so that S2 promises to both before it votes for either. Which blocks will S2 then accept?',
      payments,
      'Cut the link between S1 and S3, and transfer 150 from S1 to S2. Step forwards until “prepare from S1 to S2” has arrived. Then transfer 150 from S3 to S2.',
      'Step forwards until “accepted from S2 to S1” has arrived. S2 must not hear that S1 commits, so use “Split …” with only S1 ticked. Then play.',
    ],
  },
  'store-promise': {
    title: 'Forget a promise',
    goal: fork,
    hints: [
      'Let S2 promise to S1, and then to S3, before it votes for either. What does S2 know after a crash, and whose block will it accept?',
      payments,
      'Use “Split …” with only S3 ticked, and transfer 150 from S1 to S2. Step forwards until “promise from S2 to S1” has arrived. Then split with only S1 ticked.',
      'Transfer 150 from S3 to S2, and step forwards until “promise from S2 to S3” has arrived. Crash S2 and restart it, so that it forgets that promise.',
      'Split with only S3 ticked, so that S1 repeats its block. Step forwards until “accepted from S2 to S1” has arrived. Then split with only S1 ticked, and play.',
    ],
  },
  'write-back': {
    title: 'Read without writing back',
    goal: 'Make a read return an older value than an earlier read has returned.',
    hints: [
      'Let a write reach only one server. A read asks only a majority. Which majority finds the new value, and which one misses it?',
      'Write the name "old" at S1, and play. Use “Split …” with only S1 ticked. Write the name "new" at S1, and play until that write gives up.',
      'Only S1 holds "new". Split with only S3 ticked, read at S1, and play. That read returns "new", and leaves S2 as it is.',
      'Now keep the next read away from the only new copy. Split with only S1 ticked, read at S3, and play.',
    ],
  },
};

export function setupOfExercise(rule: RuleName): Setup {
  return { system: rules[rule].system, servers: 3, seed: exerciseSeed, rulesOff: [rule] };
}

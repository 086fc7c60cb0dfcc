export { recordLesson } from '../src/lessons/lesson.js';
export { lessons } from '../src/lessons/lessons.js';
export { Run } from '../src/run/run.js';
export { Player } from '../src/ui/player.js';
export { randomRun } from './random-run.js';

export { decide, judge, loadHistory } from '../check/judge.js';
export type { Judgement } from '../check/judgement.js';
export { renderJudgement } from '../check/render-judgement.js';

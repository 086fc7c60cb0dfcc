import { span, type Span } from '../layout/line.js';
import { stateSigns } from '../views/server-sign.js';

/** Whether servers run, but none of them reaches another. "0 up" would then read as if all had stopped. */
export function areAllCutOff(states: readonly string[]): boolean {
  return states.includes('disconnected') && !states.includes('up');
}

/** `● 4 of 5 up`, or `◌ 4 of 5 running but cut off` */
export function headCount(states: readonly string[]): Span {
  const isCutOff = areAllCutOff(states);
  const counted = isCutOff ? 'disconnected' : 'up';
  const count = states.filter((state) => state === counted).length;
  const style = states.every((state) => state === 'up') ? 'good' : 'warn';
  const words = isCutOff ? 'running but cut off' : 'up';
  return span(` ${stateSigns[counted].sign} ${count} of ${states.length} ${words}`, style);
}

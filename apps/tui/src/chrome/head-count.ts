import { span, type Span } from '../layout/line.js';
import { stateSigns } from '../views/server-sign.js';

/** The state that the header counts. If servers run but none reaches another, "0 up" would read as if all had stopped. */
function countedState(states: readonly string[]): 'up' | 'disconnected' {
  const areAllCutOff = states.includes('disconnected') && !states.includes('up');
  return areAllCutOff ? 'disconnected' : 'up';
}

/** `● 4 of 5 up`, or `◌ 4 of 5 running, cut off` */
export function headCount(states: readonly string[]): Span {
  const counted = countedState(states);
  const count = states.filter((state) => state === counted).length;
  const style = states.every((state) => state === 'up') ? 'good' : 'warn';
  const words = counted === 'up' ? 'up' : 'running, cut off';
  return span(` ${stateSigns[counted].sign} ${count} of ${states.length} ${words}`, style);
}

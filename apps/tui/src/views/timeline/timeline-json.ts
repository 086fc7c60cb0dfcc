import { outcomeOf } from '../../model/arrows.js';
import type { Model } from '../../model/model.js';
import { arrowsOf } from './timeline.js';

/** The timeline as one JSON object. Times are Unix microseconds, or null if unknown. */
export function timelineJson(model: Model): string {
  const nowUs = model.nowMs * 1000;
  const messages = arrowsOf(model.trace.messages, model.trace.background).map((arrow) => {
    const { type, subject, from, to, sentUs = null, receivedUs = null, contents, origin, reaction, partOf } = arrow;
    return {
      type,
      subject,
      from,
      to,
      sentUs,
      receivedUs,
      fate: outcomeOf(arrow, nowUs),
      contents,
      origin,
      reaction,
      partOf,
    };
  });
  const states = [...model.trace.changes];
  return `${JSON.stringify({ cluster: model.cluster, servers: model.servers.map(({ id }) => id), messages, states }, null, 2)}\n`;
}

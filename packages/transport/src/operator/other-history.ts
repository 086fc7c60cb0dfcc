import { historyRecord } from '@synod/kernel';

/** Whether two servers report different cluster ids. A server of an earlier release reports none. */
export function areOfOtherHistories(...servers: [Reporting, Reporting]): boolean {
  const [a, b] = servers.map(({ founding }) => founding?.split(' ') ?? []);
  return historyRecord.differ(a!, b!);
}

interface Reporting {
  readonly founding?: string | undefined;
}

import { until as untilTruthy } from '@synod/kernel/testing';

/** @deprecated Import `until` from `@synod/kernel/testing`. */
export async function until(condition: () => boolean): Promise<void> {
  await untilTruthy(condition);
}

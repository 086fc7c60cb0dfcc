/** Clocks that differ by more than this are worth a warning. */
export const clockToleranceMs = 10_000;

const units = [
  { name: 'years', ms: 365 * 86_400_000 },
  { name: 'days', ms: 86_400_000 },
  { name: 'hours', ms: 3_600_000 },
  { name: 'minutes', ms: 60_000 },
];

/** A rounded difference between two clocks, such as `90 seconds` or `30 years`. */
export function showSpan(ms: number): string {
  const unit = units.find((each) => ms >= 2 * each.ms) ?? { name: 'seconds', ms: 1_000 };
  return `${Math.round(ms / unit.ms)} ${unit.name}`;
}

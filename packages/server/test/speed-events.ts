const speedKinds = new Set(['disk-slow', 'disk-recovered', 'event-loop-blocked', 'event-loop-recovered']);

/** Whether events of this kind report on the machine's speed. A busy machine can add them between any two others. */
export function isAboutSpeed(kind: string): boolean {
  return speedKinds.has(kind);
}

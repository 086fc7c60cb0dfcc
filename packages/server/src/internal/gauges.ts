/** A number that an application adds to `/metrics`. */
export interface Gauge {
  /** Without the prefix `synod_`. */
  readonly name: string;
  readonly help: string;
  readonly value: number;
}

/** Reads the gauges of a replica's state machine at each scrape. The key is the replica, which outlasts its servers. */
export const gaugeSources: WeakMap<object, () => readonly Gauge[]> = new WeakMap();

/** A number that an application adds to `/metrics`. */
export interface Gauge {
  /** Without the prefix `synod_`. */
  readonly name: string;
  readonly help: string;
  readonly value: number;
}

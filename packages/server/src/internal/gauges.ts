/** A number that an application adds to `/metrics`. */
export interface Gauge {
  /** The metric's name, without the prefix `synod_`. */
  readonly name: string;
  readonly help: string;
  readonly value: number;
}

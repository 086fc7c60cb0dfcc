// Former names, which programs written against a released version still use.
export type {
  /** @deprecated Use `PrintLines`. */
  PrintLines as Tell,
} from './shell/menu/interpreter.js';
export type {
  /** @deprecated Use `ServerPreview`. */
  ServerPreview as ServerForecast,
} from './shell/menu/server-commands.js';
export type {
  /** @deprecated Use `TransferDisposition`. */
  TransferDisposition as Fate,
  /** @deprecated Use `TransferRow`. */
  TransferRow as FateRow,
} from './shell/play/played-transfer.js';

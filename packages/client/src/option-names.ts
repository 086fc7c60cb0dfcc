import { unknownOptionCheck, type OptionNames } from '@synod/kernel';
import type { CallOptions, ChangeOptions, ConnectOptions, TransferOptions } from './options.js';

export const warnOfUnknownOptions = unknownOptionCheck(process);

export const connectOptions: OptionNames<ConnectOptions> = {
  servers: true,
  cluster: true,
  timeoutMs: true,
  hedgeMs: true,
  prefer: true,
  readFrom: true,
  lifeSignMs: true,
  useProxy: true,
  tls: true,
};
export const callOptions: OptionNames<CallOptions> = { timeoutMs: true, signal: true };
export const changeOptions: OptionNames<ChangeOptions> = { ...callOptions, retryIndefinite: true };
export const transferOptions: OptionNames<TransferOptions> = {
  ...callOptions,
  short: true,
  durability: true,
  gather: true,
};

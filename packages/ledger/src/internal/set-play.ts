export { waitLimitMs, type PlayedCluster, type PlayedLedger } from '../file/play/played-cluster.js';
export type { BegunSet, PlayedTransfer, PlayObserver, TransferDisposition } from '../file/play/played-transfer.js';
export { SetPlay, type PlayOptions } from '../file/play/set-play.js';

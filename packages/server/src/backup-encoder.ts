// Encodes backup files, whose format is described in docs/internals/stored-formats.md.
import { createHash } from 'node:crypto';
import { ByteWriter } from '@synod/kernel';

const version = 1;
const magic: Buffer = Buffer.from(`synod backup ${version}\n`);
const frameHeadBytes = 5;
const frameTypes = { time: 0x54, store: 0x53, records: 0x52 } as const;

export const backupFormat = { version, magic, frameHeadBytes, frameTypes };

/**
 * Encodes a backup file part by part, and keeps a running checksum. The parts must be written in the order of the
 * calls.
 */
export class BackupEncoder {
  readonly #hash = createHash('sha256');
  readonly #time = new ByteWriter().text(new Date().toISOString()).finish();
  #length = 0;

  start(): Buffer {
    return Buffer.concat([this.#count(magic), this.#frame(frameTypes.time, this.#time)]);
  }

  store({ cluster, server, format }: Readonly<Record<'cluster' | 'server' | 'format', string>>): Buffer {
    return this.#frame(frameTypes.store, new ByteWriter().text(cluster).text(server).text(format).finish());
  }

  records(records: readonly { readonly key: string; readonly value: Uint8Array }[]): Buffer {
    const writer = new ByteWriter();
    for (const { key, value } of records) writer.text(key).bytes(value);
    return this.#frame(frameTypes.records, writer.finish());
  }

  /**
   * Returns a frame that pads the bytes before the checksum to a multiple of `blockBytes`. The frame repeats the
   * backup's time, followed by zeros that readers ignore.
   */
  padding(blockBytes: number): Buffer {
    const zeros = blockBytes - ((this.#length + frameHeadBytes + this.#time.length) % blockBytes);
    return this.#frame(frameTypes.time, Buffer.concat([this.#time, Buffer.alloc(zeros)]));
  }

  checksum(): Buffer {
    return this.#hash.digest();
  }

  #frame(type: number, content: Uint8Array): Buffer {
    const head = Buffer.alloc(frameHeadBytes, type);
    head.writeUInt32BE(content.length, 1);
    return this.#count(Buffer.concat([head, content]));
  }

  #count(bytes: Buffer): Buffer {
    this.#hash.update(bytes);
    this.#length += bytes.length;
    return bytes;
  }
}

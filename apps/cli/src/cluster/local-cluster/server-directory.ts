import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '@synod/kernel';

/**
 * The data directory of a server below `parent`, named by its id. Windows forbids some characters in names, such as
 * the colon of `127.0.0.1:8101`: there they are percent-encoded. A folder that exists in either spelling is used.
 */
export function serverDirectory(parent: string, server: NodeId, platform = process.platform): string {
  const plain = join(parent, server);
  const encoded = join(
    parent,
    server.replace(/[<>:"/\\|?*%]|\.$/g, (it) => `%${it.charCodeAt(0).toString(16).toUpperCase()}`),
  );
  return [plain, encoded].find((folder) => existsSync(folder)) ?? (platform === 'win32' ? encoded : plain);
}

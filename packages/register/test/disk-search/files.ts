// The search names a configuration by its replica sets. In `ABC/CD,E`, the nodes A, B and C hold the register that is read
// and written, C and D hold another one, and E is listed without keys. Each replica may write.
import type { Layout } from '../../src/layout/layout.js';
import { key } from './stored-disk.js';

const files = new Map<string, Layout>();

/** The name is also the fingerprint. */
export function fileOf(name: string): Layout {
  if (!files.has(name)) {
    const [sets = ''] = name.split(',');
    const registers = sets
      .split('/')
      .map((set, i) => ({ key: i === 0 ? key : `${key}${i}`, writer: 'any', replicas: set.split('') }));
    const nodes = [...new Set(name.match(/[A-Z]/g))].sort().map((id) => ({ id, address: id }));
    files.set(name, { nodes, registers, tokens: [], fingerprints: [name] });
  }
  return files.get(name)!;
}

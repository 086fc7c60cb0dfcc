// The scheme of the token servers, as the menu sees it. `CreateToken` may add to the scheme that `--tokens` has
// written. A user's own scheme is never changed, and the menu only says how to add a token to it.
import { appendFile, readFile, truncate } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { loadCluster } from '@synod/cluster';
import { SynodError, type NodeId } from '@synod/kernel';
import type { RegisterCluster } from '@synod/lab';
import { shownName } from '@synod/lab/internal/text';
import { loadRegisterConfig, readScheme, type RegisterConfig } from '@synod/tokens';
import { applyLayout, type LayoutPlan } from '@synod/transport/internal/apply-layout';

/** How long a change of the layout may go without progress. */
const timeoutMs = 10_000;

/** The whole command that applies `configFile` to a cluster. The file is unknown for servers found by their address. */
export function applyCommand(configFile: string | undefined, { layout }: RegisterCluster): string {
  const file = configFile === undefined ? 'FILE' : shellWord(configFile);
  const addresses = layout.nodes.map(({ address }) => address).join(',');
  return `\`synod cluster apply ${file} --connect ${shellWord(addresses)}\``;
}

function shellWord(text: string): string {
  return /^[\w./:,@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Adds tokens to the scheme that `--tokens` has written, and applies it to the running servers. */
export class TokenScheme {
  readonly #cluster: RegisterCluster;
  readonly #configFile: string;
  /** The tokens that are in the file, and whose change of the layout has had an unknown outcome. */
  readonly #inDoubt = new Set<string>();
  #lastAddition: Promise<unknown> = Promise.resolve();

  constructor(cluster: RegisterCluster, configFile: string) {
    this.#cluster = cluster;
    this.#configFile = configFile;
  }

  /** Whether the token has yet to be added, or an attempt to add it has yet to be finished. */
  lacks(id: string): boolean {
    return this.#inDoubt.has(id) || !this.#cluster.layout.tokens.some((token) => token.id === id);
  }

  /** Throws `SynodError` if no token can have this id. */
  checkId(id: string): void {
    readScheme(entryOf(id, 'localhost:1', []), { file: 'CreateToken' });
  }

  /**
   * Adds a token, and returns its writer. Additions run in turn, because each reads the file that the last has written.
   * Rejects with `SynodError`. If that is definite, neither the file nor the servers have changed.
   */
  add(id: string): Promise<NodeId> {
    const addition = this.#lastAddition.then(() => this.#add(id));
    this.#lastAddition = addition.catch(() => {});
    return addition;
  }

  async #add(id: string): Promise<NodeId> {
    const before = await loadRegisterConfig(this.#configFile);
    await this.#requireApplied(before, id);
    const isInFile = before.tokens.some((token) => token.id === id);
    const removeEntry = isInFile ? undefined : await this.#append(id, before);
    try {
      const config = await loadRegisterConfig(this.#configFile);
      await applyLayout({ config, ask: this.#addresses(), timeoutMs, confirm: async () => true });
      this.#inDoubt.delete(id);
      await this.#cluster.learnLayout();
      return config.tokens.find((token) => token.id === id)!.writer;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (error.definite) {
        await removeEntry?.();
        throw error;
      }
      this.#inDoubt.add(id);
      const name = shownName(id);
      const message = `token ${name} may have been added, and stays in the scheme. Repeat CreateToken ${name} to finish: ${error.message}`;
      throw new SynodError(error.code, message, { definite: false, cause: error });
    }
  }

  /** Throws unless all servers answer, and applying the file would change nothing but add this token. */
  async #requireApplied(config: RegisterConfig, id: string): Promise<void> {
    let isEdited = false;
    const confirm = async (plan: LayoutPlan): Promise<boolean> => {
      isEdited = this.#hasOtherEdits(plan, id);
      return false;
    };
    const { missing } = await applyLayout({ config, ask: this.#addresses(), timeoutMs, confirm }).catch((error) => {
      if (!(error instanceof SynodError) || error.code !== 'invalid_argument') throw error;
      const message = `${this.#configFile} or its scheme has edits that cannot be applied, so undo them: ${error.message}`;
      throw new SynodError('refused', message, { cause: error });
    });
    if (isEdited) {
      const command = applyCommand(this.#configFile, this.#cluster);
      throw new SynodError('refused', `the scheme has edits that are not applied yet: run ${command} first`);
    }
    const [silent] = missing;
    if (silent === undefined) return;
    const advice = `CrashServer ${silent} and RestartServer ${silent} restart it`;
    throw new SynodError('unavailable', `a new token needs all servers, but ${silent} does not answer: ${advice}`);
  }

  #hasOtherEdits({ addedNodes, removedNodes, addresses, moves }: LayoutPlan, id: string): boolean {
    if (addedNodes.length > 0 || removedNodes.length > 0) return true;
    // A resume moves a server whose port is taken. That is no edit, because the server already runs at the new address.
    const isMoved = addresses.some(({ node, to }) => this.#cluster.connection(node).address !== to);
    const changesOthers = moves.some(({ token, from }) => token !== id || from !== undefined);
    return isMoved || changesOthers;
  }

  /** Appends the token's entry to the scheme, and returns a function that removes it again. */
  async #append(id: string, config: RegisterConfig): Promise<() => Promise<void>> {
    const { tokens = 'tokens.yaml' } = await loadCluster(this.#configFile);
    const file = resolve(dirname(this.#configFile), tokens);
    const bytes = await readFile(file);
    const text = bytes.toString();
    const writer = leastBusyWriter(config);
    const readers = config.servers.map(({ address }) => address).filter((address) => address !== writer);
    const lineEnd = text.endsWith('\n') ? '' : '\n';
    const entry = entryOf(id, writer, readers);
    // If the user has rewritten the list in another style of YAML, the entry becomes a document of its own.
    const separator = isScheme(text + lineEnd + entry) ? '' : '---\n';
    const addition = lineEnd + separator + entry;
    readScheme(text + addition, { file });
    await appendFile(file, addition, { flush: true });
    return () => truncate(file, bytes.length);
  }

  #addresses(): string[] {
    return this.#cluster.layout.nodes.map(({ address }) => address);
  }
}

/** The address of the first of the servers that write the fewest tokens. */
function leastBusyWriter({ servers, tokens }: RegisterConfig): string {
  const counts = servers.map(({ id }) => tokens.filter(({ writer }) => writer === id).length);
  return servers[counts.indexOf(Math.min(...counts))]!.address;
}

function entryOf(id: string, writer: string, readers: readonly string[]): string {
  const scalar = (text: string): string => (/^\d[\d.:]*\d$|^\d$/.test(text) ? text : JSON.stringify(text));
  return `- token: ${scalar(id)}\n  writer: ${scalar(writer)}\n  readers: [${readers.map(scalar).join(', ')}]\n`;
}

function isScheme(text: string): boolean {
  try {
    readScheme(text, { file: '' });
    return true;
  } catch (error) {
    if (error instanceof SynodError) return false;
    throw error;
  }
}

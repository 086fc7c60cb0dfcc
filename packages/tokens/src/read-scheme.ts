import { configError, loadText, quote, readYaml, type FieldPath } from '@synod/cluster';
import { compareNatural } from '@synod/kernel';
import { checkToken, derivedKeys, fieldOf, foldKey, isMapping, type Refuse } from './check-scheme.js';
import type { TokenConfig, TokenScheme } from './scheme.js';

/** The tokens of one scheme; more are a mistake, or an attack. */
export const maxDocuments = 10_000;

/**
 * Reads a replication scheme: YAML, an array of `token`, `writer`, `readers` (docs/concepts/registers.md), in
 * one document or several. Throws `SynodError` `config`: one line with the file, the field, what is wrong and what
 * would be right.
 */
export function readScheme(text: string, { file }: { readonly file: string }): TokenScheme {
  return checkScheme(readYaml(text, file, { most: maxDocuments }), file);
}

/** Makes a scheme of what the documents of a file say, scalars being text. Throws `SynodError` `config`. */
export function checkScheme(documents: readonly unknown[], file: string): TokenScheme {
  const tokens: TokenConfig[] = [];
  const ignored = new Set<string>();
  const seen = new Set<string>();
  for (const [i, document] of documents.entries()) {
    const place: FieldPath = documents.length > 1 ? [`document ${i + 1}`] : [];
    const refuse: Refuse = (path, what) => configError(file, [...place, ...path], what);
    for (const [path, item, key] of itemsOf(document, refuse)) {
      const token = checkToken(item, path, refuse, key);
      if (seen.has(token.id)) throw refuse(path, `token ${JSON.stringify(token.id)} appears twice: ids must be unique`);
      for (const name of Object.keys(item as object)) if (derivedKeys.includes(foldKey(name))) ignored.add(name);
      seen.add(token.id);
      tokens.push(token);
    }
  }
  if (tokens.length === 0) throw configError(file, [], `contains no tokens, for example ${example}`);
  const nodes = [...new Set(tokens.flatMap(({ replicas }) => replicas))].sort(compareNatural);
  if (ignored.size === 0) return { tokens, nodes };
  return { tokens, nodes, notes: [`${file}: ignored, because the servers derive it: ${[...ignored].join(', ')}`] };
}

/** Reads a replication scheme from disk. Fails like `readScheme`, and also with `config` if the file cannot be read. */
export async function loadScheme(path: string): Promise<TokenScheme> {
  return readScheme(await loadText(path), { file: path });
}

const example = '- {token: 101, writer: "127.0.0.1:7001", readers: ["127.0.0.1:7002"]}';

/** One token as written. `key`: what it stands under in a mapping of tokens. */
type Item = [path: FieldPath, item: unknown, key?: string];

/** A document holds tokens, directly or under `tokens`, or is empty (such as after a last `---`). */
function itemsOf(document: unknown, refuse: Refuse): Item[] {
  if (document === null || document === undefined || document === '') return [];
  if (typeof document !== 'object') throw refuse([], `is not a list of tokens, for example ${example}`);
  const entries: [string, unknown][] = isMapping(document) ? Object.entries(document) : [];
  const wrapper = entries.find(
    ([key, value]) =>
      (foldKey(key) === 'tokens' && typeof value === 'object') ||
      (entries.length === 1 && Array.isArray(value) && isMapping(value[0])),
  );
  if (!wrapper) return tokensIn(document, []);
  const [name, tokens] = wrapper;
  const other = entries.find(([key]) => key !== name);
  if (other) throw refuse([], `unknown key ${quote(other[0])} beside ${name}`);
  return tokensIn(tokens, [name]);
}

function tokensIn(value: unknown, path: FieldPath): Item[] {
  return Array.isArray(value) ? value.flatMap((item, i) => keyed(item, [...path, i])) : keyed(value, path);
}

/** One token, or a mapping of tokens by id or label. The label `token` is no id. */
function keyed(value: unknown, path: FieldPath): Item[] {
  const entries = isMapping(value) ? Object.entries(value) : [];
  const isToken = (item: unknown): boolean =>
    isMapping(item) && Object.keys(item).some((key) => ['token', 'writer', 'readers'].includes(fieldOf(key) ?? ''));
  if (isToken(value) && entries.length > 1) return [[path, value]];
  if (!entries.some(([, item]) => isToken(item))) return [[path, value]];
  return entries.map(([key, item]) => [[...path, key], item, foldKey(key) === 'token' ? undefined : key]);
}

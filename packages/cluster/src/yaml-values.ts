import { isAlias, isScalar, isSeq, type ParsedNode, type YAMLMap } from 'yaml';
import { quote } from './config-error.js';

const maxDepth = 64;
const maxValues = 10_000_000;
export const tooDeep = `lists and mappings are nested deeper than the limit of ${maxDepth} levels`;

/** Top-level keys that only hold anchors for the rest of the file. */
const templateKey = /^(x-|\.|defaults$)/;

/**
 * Turns the parsed documents of one file into plain values, with aliases and merge keys (`<<`) resolved. The parser's
 * own conversion searches the document for every alias, and limits the number of aliases instead of their size.
 */
export class YamlValues {
  readonly #refuse: (offset: number, what: string) => Error;
  readonly #anchors = new Map<string, { readonly value: unknown; readonly size: number }>();
  /** The number of values so far, with aliases expanded. */
  #size = 0;
  #anchorCount = 0;

  constructor(refuse: (offset: number, what: string) => Error) {
    this.#refuse = refuse;
  }

  of(node: ParsedNode | null, depth = 0): unknown {
    if (node === null) return null;
    const [at] = node.range;
    if (depth > maxDepth) throw this.#refuse(at, tooDeep);
    if (isAlias(node)) {
      const anchor = this.#anchors.get(node.source);
      if (!anchor) throw this.#refuse(at, `alias ${quote(node.source)} has no anchor before it`);
      this.#size += anchor.size;
      if (this.#size > maxValues)
        throw this.#refuse(at, `aliases expand to more than the limit of ${maxValues} values`);
      return anchor.value;
    }
    const before = this.#size++;
    let value: unknown;
    if (isScalar(node)) value = node.value;
    else value = isSeq(node) ? node.items.map((item) => this.of(item, depth + 1)) : this.#mapping(node, depth);
    if (node.anchor !== undefined) {
      this.#anchors.set(node.anchor, { value, size: this.#size - before });
      this.#anchorCount++;
    }
    return value;
  }

  /** A key of the mapping itself wins over a merged one, and an earlier merged mapping over a later one. */
  #mapping({ items }: YAMLMap.Parsed, depth: number): object {
    const entries = new Map<string, unknown>();
    const written = new Set<string>();
    for (const item of items) {
      const key = String(this.of(item.key, depth + 1));
      const [at] = item.key.range;
      if (written.has(key)) throw this.#refuse(at, 'Map keys must be unique');
      written.add(key);
      const anchorsBefore = this.#anchorCount;
      const value = this.of(item.value, depth + 1);
      if (key === '<<') {
        for (const merged of [value].flat()) {
          if (typeof merged !== 'object' || merged === null || Array.isArray(merged)) {
            throw this.#refuse(at, '<< merges a mapping or a list of mappings, as in <<: *defaults');
          }
          for (const [name, one] of Object.entries(merged)) if (!entries.has(name)) entries.set(name, one);
        }
      } else {
        // A top-level key such as `defaults` only holds anchors for the rest of the file.
        const definesAnchor = this.#anchorCount > anchorsBefore;
        const isTemplate = depth === 0 && definesAnchor && templateKey.test(key);
        if (!isTemplate) entries.set(key, value);
      }
    }
    return Object.fromEntries(entries);
  }
}

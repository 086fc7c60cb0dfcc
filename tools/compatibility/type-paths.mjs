// What a program can reach from an exported name, as paths: `.member`, `(0)` for a parameter, `()` for a result,
// `new(0)` for a parameter of the constructor, `="text"` for a literal, and `?` for an argument that may be left out.
// Paths hold no file and no declared name, so moves, re-exports, aliases and inheritance leave them as they are.
import ts from 'typescript';

const maxDepth = 5;
/** @param {ts.Symbol | undefined} symbol */
const isLibrary = (symbol) =>
  symbol?.declarations?.every((node) => node.getSourceFile().fileName.includes('/node_modules/')) ?? false;

/**
 * Whether an export or a member is marked `@internal`. It is then not offered to programs, and may change or go.
 * A member that several types contribute is offered if one of them leaves it unmarked.
 *
 * @param {ts.Symbol} symbol
 * @returns {boolean}
 */
export function isInternal({ declarations = [] }) {
  /** @param {ts.Declaration} node */
  const isMarked = (node) => ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');
  return declarations.length > 0 && declarations.every(isMarked);
}

/** @param {string[]} files the declaration files of all entry points */
export function readTypes(files) {
  const program = ts.createProgram(files, { module: ts.ModuleKind.NodeNext, strict: true, types: ['node'] });
  const checker = program.getTypeChecker();

  /** The exports of each file: name, the type that the name means, and the type of the value that it means. */
  const exports = new Map();
  for (const file of files) {
    const source = program.getSourceFile(file);
    const module = source && checker.getSymbolAtLocation(source);
    if (!module) throw new Error(`${file} is not a module`);
    const list = checker.getExportsOfModule(module).flatMap((exported) => {
      const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      if (isInternal(symbol)) return [];
      return {
        name: exported.name,
        type: symbol.flags & ts.SymbolFlags.Type ? checker.getDeclaredTypeOfSymbol(symbol) : undefined,
        value: symbol.flags & ts.SymbolFlags.Value ? checker.getTypeOfSymbol(symbol) : undefined,
      };
    });
    exports.set(file, list);
  }
  const exported = new Set([...exports.values()].flat().flatMap(({ type }) => type?.aliasSymbol ?? type?.symbol ?? []));

  /** Exported types have lines of their own. Options are repeated, to record which function takes them. @param {ts.Type} type */
  function isListedElsewhere(type) {
    const symbol = type.aliasSymbol ?? type.symbol;
    return exported.has(symbol) && !symbol.name.endsWith('Options');
  }

  /**
   * The steps that lead on from `types`, each with the types behind it. Unions, arrays and promises take no step.
   *
   * @param {ts.Type[]} types
   * @param {(type: ts.Type) => boolean} [skip]
   * @returns {Map<string, ts.Type[]>}
   */
  function steps(types, skip = () => false) {
    const found = new Map();
    /** @type {(step: string, ...behind: ts.Type[]) => void} */
    const add = (step, ...behind) => void found.set(step, [...(found.get(step) ?? []), ...behind]);
    const seen = new Set();
    /** @type {(type: ts.Type) => void} */
    const visit = (type) => {
      if (seen.has(type) || skip(type)) return;
      seen.add(type);
      if (type.isUnion()) return type.types.forEach(visit);
      if (type.isStringLiteral()) return add(`=${JSON.stringify(type.value)}`);
      if (!(type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection))) return;
      const reference = /** @type {ts.TypeReference} */ (type);
      if (reference.objectFlags & ts.ObjectFlags.Reference && (checker.isTupleType(type) || isLibrary(type.symbol))) {
        return checker.getTypeArguments(reference).forEach(visit);
      }
      for (const { type: element } of checker.getIndexInfosOfType(type)) visit(element);
      for (const member of checker.getPropertiesOfType(type)) {
        const flags = member.valueDeclaration ? ts.getCombinedModifierFlags(member.valueDeclaration) : 0;
        if (flags & ts.ModifierFlags.Private || /^(#|prototype$)/.test(member.name) || isLibrary(member)) continue;
        if (isInternal(member)) continue;
        const step = `.${member.name.replace(/^__@(\w+)@\d+$/, '[$1]')}`;
        add(step, checker.getTypeOfSymbol(member));
        if (member.flags & ts.SymbolFlags.Optional) add(`${step}?`);
      }
      const signatures = { '': type.getCallSignatures(), ' new': type.getConstructSignatures() };
      for (const [kind, overloads] of Object.entries(signatures)) {
        for (const signature of overloads) {
          add(`${kind}()`, ...(kind ? [] : [signature.getReturnType()]));
          // The compiler has this count but does not declare it.
          const { minArgumentCount } = /** @type {ts.Signature & { minArgumentCount: number }} */ (signature);
          signature.parameters.forEach((parameter, i) => {
            add(`${kind}(${i})`, checker.getTypeOfSymbol(parameter));
            if (i >= minArgumentCount) add(`${kind}(${i})?`);
          });
        }
      }
    };
    types.forEach(visit);
    return found;
  }

  /**
   * The paths to record for `root`.
   *
   * @param {ts.Type} root
   * @param {boolean} isInput programs write such values, so it matters what they may leave out
   */
  function paths(root, isInput) {
    if (root.isStringLiteral()) return [];
    /** @type {(types: ts.Type[], above: ts.Type[][], input: boolean) => string[]} */
    const from = (types, above, input) => {
      /** @param {ts.Type} type */
      const skip = (type) => above.length > 0 && (above.flat().includes(type) || isListedElsewhere(type));
      return [...steps(types, skip)].flatMap(([step, behind]) => {
        const isParameter = /\(\d+\)/.test(step);
        if (step.endsWith('?') && !input && !isParameter) return [];
        const further = above.length < maxDepth ? from(behind, [...above, types], input || isParameter) : [];
        return further.length > 0 ? further.map((path) => step + path) : [step];
      });
    };
    return from([root], [], isInput);
  }

  /** Thousands of paths pass the same types. @type {Map<ts.Type, [string, ts.Type[]][]>} */
  const knownSteps = new Map();

  /**
   * Whether `path` leads on from one of `types`, whichever types it passes today.
   *
   * @param {ts.Type[]} types
   * @param {string} path
   * @returns {boolean}
   */
  function has(types, path) {
    if (path === '') return true;
    return types.some((type) => {
      const found = knownSteps.get(type) ?? [...steps([type])];
      knownSteps.set(type, found);
      return found.some(([step, behind]) => path.startsWith(step) && has(behind, path.slice(step.length)));
    });
  }

  return { exports, paths, has };
}

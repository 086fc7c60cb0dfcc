// Compares the declarations of two built checkouts, for the changes that stop a program from compiling although no
// name is gone. Names that are gone are the business of ../compatibility/surface.mjs.
import ts from 'typescript';
import { entryPointsOf } from '../../tools/compatibility/entry-points.mjs';
import { isInternal } from '../../tools/compatibility/type-paths.mjs';

/**
 * Lists each member that has become required, optional or unable to hold `undefined`, and each new required parameter.
 *
 * @param {string} released
 * @param {string} today
 * @returns {string[]} such as `@synod/kv Kv.revoke: is new and required`
 */
export function typeChanges(released, today) {
  const before = readDeclarations(released);
  const after = readDeclarations(today);
  /** @type {Set<string>} */
  const changes = new Set();
  /** Each pair is compared once, under the shortest path that leads to it. @type {Map<ts.Type, Set<ts.Type>>} */
  const compared = new Map();
  /** @type {{ path: string, depth: number, old: ts.Type, current: ts.Type }[]} */
  const queue = [];

  /** @param {string} path @param {number} depth @param {ts.Type} oldType @param {ts.Type} currentType */
  function enqueue(path, depth, oldType, currentType) {
    if (depth > maxDepth) return;
    const candidates = objectsIn(currentType);
    for (const old of objectsIn(oldType)) {
      const kind = kindOf(before.checker, old);
      const current = closest(
        old,
        candidates.filter((it) => kindOf(after.checker, it) === kind),
      );
      const partners = compared.get(old) ?? new Set();
      if (!current || partners.has(current)) continue;
      compared.set(old, partners.add(current));
      queue.push({ path, depth, old, current });
    }
  }

  /** @param {(typeof queue)[number]} pair */
  function compareMembers({ path, depth, old, current }) {
    const oldMembers = membersOf(old);
    for (const [name, member] of membersOf(current)) {
      const oldMember = oldMembers.get(name);
      const at = `${path}.${name}`;
      if (!oldMember) {
        if (!isOptional(member) && !isNominal(old)) changes.add(`${at}: is new and required`);
        continue;
      }
      const oldType = before.checker.getTypeOfSymbol(oldMember);
      const type = after.checker.getTypeOfSymbol(member);
      if (isOptional(member) !== isOptional(oldMember)) {
        changes.add(`${at}: is now ${isOptional(member) ? 'optional' : 'required'}`);
      } else if (mayBeUndefined(type) !== mayBeUndefined(oldType)) {
        changes.add(`${at}: ${mayBeUndefined(type) ? 'may now' : 'may no longer'} be undefined`);
      }
      enqueue(at, depth + 1, oldType, type);
    }
  }

  /**
   * Compares only the last overload of a function, as `Parameters` and `ReturnType` do.
   *
   * @param {(typeof queue)[number]} pair
   */
  function compareSignatures({ path, depth, old, current }) {
    for (const kind of [ts.SignatureKind.Call, ts.SignatureKind.Construct]) {
      const oldSignature = before.checker.getSignaturesOfType(old, kind).at(-1);
      const signature = after.checker.getSignaturesOfType(current, kind).at(-1);
      if (!oldSignature || !signature) continue;
      if (requiredCount(signature) > requiredCount(oldSignature)) changes.add(`${path}: has a new required parameter`);
      for (const [i, oldParameter] of oldSignature.parameters.entries()) {
        const parameter = signature.parameters[i];
        if (!parameter) continue;
        const oldType = before.checker.getTypeOfSymbol(oldParameter);
        enqueue(`${path}(${i})`, depth + 1, oldType, after.checker.getTypeOfSymbol(parameter));
      }
      enqueue(`${path}()`, depth + 1, oldSignature.getReturnType(), signature.getReturnType());
    }
  }

  /** The elements of arrays, promises and the like. @param {(typeof queue)[number]} pair */
  function compareTypeArguments({ path, depth, old, current }) {
    const currentArguments = typeArgumentsOf(after.checker, current);
    for (const [i, oldArgument] of typeArgumentsOf(before.checker, old).entries()) {
      if (currentArguments[i]) enqueue(path, depth + 1, oldArgument, currentArguments[i]);
    }
  }

  for (const [key, { path, type }] of before.exports) {
    const current = after.exports.get(key);
    if (current) enqueue(path, 0, type, current.type);
  }
  for (const pair of queue) {
    if (isLibrary(before.checker, pair.old)) {
      compareTypeArguments(pair);
    } else {
      compareMembers(pair);
      compareSignatures(pair);
    }
  }
  return [...changes].sort();
}

/** Generic types can unfold without end. */
const maxDepth = 8;

/** @param {string} checkout */
function readDeclarations(checkout) {
  const entries = entryPointsOf(checkout).flatMap(({ entry, declarations }) =>
    declarations ? { entry, declarations } : [],
  );
  const options = { module: ts.ModuleKind.NodeNext, strict: true, types: ['node'] };
  const program = ts.createProgram(
    entries.map(({ declarations }) => declarations),
    options,
  );
  const checker = program.getTypeChecker();
  /** @type {Map<string, { path: string, type: ts.Type }>} */
  const exports = new Map();
  for (const { entry, declarations } of entries) {
    const source = program.getSourceFile(declarations);
    const module = source && checker.getSymbolAtLocation(source);
    for (const exported of module ? checker.getExportsOfModule(module) : []) {
      const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      if (isInternal(symbol)) continue;
      const path = `${entry} ${exported.name}`;
      const isValue =
        symbol.flags & ts.SymbolFlags.Value && !exported.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration);
      if (symbol.flags & ts.SymbolFlags.Type)
        exports.set(`type ${path}`, { path, type: checker.getDeclaredTypeOfSymbol(symbol) });
      if (isValue) exports.set(`value ${path}`, { path, type: checker.getTypeOfSymbol(symbol) });
    }
  }
  return { checker, exports };
}

/** @param {ts.Type} type */
function objectsIn(type) {
  const alternatives = type.isUnion() ? type.types : [type];
  return alternatives.filter(({ flags }) => flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection));
}

/** What tells an object from the others in a union: its name in a library, or its literal members. @param {ts.TypeChecker} checker @param {ts.Type} type */
function kindOf(checker, type) {
  if (isLibrary(checker, type)) return type.symbol?.name ?? 'tuple';
  const literals = type.getProperties().flatMap((member) => {
    const memberType = checker.getTypeOfSymbol(member);
    return memberType.isStringLiteral() ? `${member.name}=${memberType.value}` : [];
  });
  return literals.sort().join();
}

/** The candidate that differs from `old` in the fewest member names. @param {ts.Type} old @param {ts.Type[]} candidates */
function closest(old, candidates) {
  const oldNames = [...membersOf(old).keys()];
  /** @param {ts.Type} candidate */
  function distance(candidate) {
    const members = membersOf(candidate);
    const lost = oldNames.filter((name) => !members.has(name));
    const gained = [...members].filter(([name, member]) => !oldNames.includes(name) && !isOptional(member));
    return lost.length + gained.length;
  }
  return candidates.toSorted((a, b) => distance(a) - distance(b))[0];
}

/** The public members by name. @param {ts.Type} type */
function membersOf(type) {
  const members = type.getProperties().filter((member) => !isPrivate(member) && !isInternal(member));
  // The name of a symbol member ends in a number that differs between programs.
  return new Map(members.map((member) => [member.name.replace(/^__@(\w+)@\d+$/, '[$1]'), member]));
}

/** No program can write such a type by hand: a class with private members, or a class itself. @param {ts.Type} type */
function isNominal(type) {
  return type.getProperties().some((member) => isPrivate(member) || member.name === 'prototype');
}

/** @param {ts.Symbol} member */
function isPrivate({ name, valueDeclaration }) {
  const flags = valueDeclaration ? ts.getCombinedModifierFlags(valueDeclaration) : 0;
  return name.startsWith('#') || (flags & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0;
}

/** @param {ts.Symbol} member */
function isOptional(member) {
  return (member.flags & ts.SymbolFlags.Optional) !== 0;
}

/** @param {ts.Type} type */
function mayBeUndefined(type) {
  return type.isUnion() && type.types.some(({ flags }) => flags & ts.TypeFlags.Undefined);
}

/** @param {ts.TypeChecker} checker @param {ts.Type} type */
function isLibrary(checker, type) {
  if (checker.isTupleType(type)) return true;
  // `Pick` and `Omit` are declared in a library too, but their members are ours.
  const declaration = type.symbol?.declarations?.find((node) => !ts.isMappedTypeNode(node));
  return declaration?.getSourceFile().fileName.includes('/node_modules/') ?? false;
}

/** @param {ts.TypeChecker} checker @param {ts.Type} type */
function typeArgumentsOf(checker, type) {
  const reference = /** @type {ts.TypeReference} */ (type);
  return reference.objectFlags & ts.ObjectFlags.Reference ? checker.getTypeArguments(reference) : [];
}

/** The compiler has this count but does not declare it. @param {ts.Signature} signature */
function requiredCount(signature) {
  return /** @type {ts.Signature & { minArgumentCount: number }} */ (signature).minArgumentCount;
}

// The declarations that users get lack the members that are marked `@internal`. The compiler's `stripInternal` cannot do
// that: the workspaces use one another's internal members, and declarations that stay refer to internal exports.
import { createRequire } from 'node:module';

/**
 * An `import` would first scan all of the compiler for its exports.
 *
 * @type {typeof import('typescript')}
 */
const ts = createRequire(import.meta.url)('typescript');

/** These stay, because other declarations pick them by name. The tests in e2e/compatibility find one that is missing here. */
const pickedMembers = [
  'Application.mayHaveOtherId',
  'Context.roles',
  'DiskMembers.useIdSource',
  'GrpcHostOptions.isSocket',
  'PeerLinks.histories',
  'PeerLinks.refusalOf',
  'RegisterConnection.changeLayout',
  'RegisterConnection.fetchLayout',
  'SimulatedClusterOptions.mayFind',
  'SimulatedClusterOptions.restarts',
  'SimulationOptions.topology',
  'ViewState.tie',
];

/**
 * A member leaves empty lines behind, so that the declaration map still fits.
 *
 * @param {string} declarations
 * @returns {string}
 */
export function withoutInternalMembers(declarations) {
  if (!declarations.includes('@internal')) return declarations;
  let result = '';
  let copiedUpTo = 0;
  /** @param {import('typescript').Node} node */
  const visit = (node) => {
    if (!isInternalMember(node)) {
      ts.forEachChild(node, visit);
      return;
    }
    result += declarations.slice(copiedUpTo, node.pos);
    result += node.getFullText().replaceAll(/[^\n]/g, '');
    copiedUpTo = node.end;
  };
  visit(ts.createSourceFile('module.d.ts', declarations, ts.ScriptTarget.Latest, true));
  return result + declarations.slice(copiedUpTo);
}

/** @param {import('typescript').Node} node */
function isInternalMember(node) {
  if (!ts.isClassElement(node) && !ts.isTypeElement(node)) return false;
  const owner = ts.isClassDeclaration(node.parent) || ts.isInterfaceDeclaration(node.parent) ? node.parent : undefined;
  if (pickedMembers.includes(`${owner?.name?.text}.${node.name?.getText()}`)) return false;
  // A class without a declared constructor would seem to have one that takes no arguments.
  if (ts.isConstructorDeclaration(node) && node.parent.members.filter(ts.isConstructorDeclaration).length === 1)
    return false;
  return ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');
}

// Reads the names of tests from their source, because Jest knows them only after it has loaded a file with all that
// the file imports, which takes minutes for the whole repository.
import { parseSync } from '@swc/core';

/**
 * A test's title, after those of the `describe` blocks around it. What only a run could compute stays as it is written.
 *
 * @typedef {object} TestName
 * @property {string} written with placeholders such as `%s`
 * @property {string} filled with the values of one row of `each` in their place
 */

/** @typedef {Record<string, any>} Node A node of SWC's syntax tree. */

/**
 * The tests that a file declares with `test` and `describe`, with one entry for each row of a literal table.
 *
 * @param {string} source
 * @param {string} file whose extension selects the syntax
 * @returns {TestName[]}
 */
export function testNamesIn(source, file) {
  const program = parseSync(source, { syntax: 'typescript', tsx: file.endsWith('.tsx') });
  const constants = constantsOf(program);

  /** @type {(node: Node) => TestName[]} */
  function namesBelow(node) {
    const kind = node.type === 'CallExpression' ? kindOf(node.callee) : undefined;
    if (kind === undefined) return childrenOf(node).flatMap(namesBelow);
    const titles = titlesOf(node, constants);
    if (kind === 'test') return titles;
    const inner = node.arguments.flatMap(namesBelow);
    return titles.flatMap((title) => inner.map((/** @type {TestName} */ name) => joined(title, name)));
  }

  return namesBelow(program);
}

/**
 * Whether a callee such as `test`, `test.concurrent` or `describe.each(table)` declares a test or a block of tests.
 *
 * @param {Node} callee
 * @returns {'test' | 'describe' | undefined}
 */
function kindOf(callee) {
  if (callee.type === 'CallExpression') return kindOf(callee.callee);
  if (callee.type === 'MemberExpression') return kindOf(callee.object);
  if (callee.type === 'ParenthesisExpression') return kindOf(callee.expression);
  // This is the form `(hasEtcd ? test : test.skip)`.
  if (callee.type === 'ConditionalExpression') return kindOf(callee.consequent);
  const isDeclaration = callee.type === 'Identifier' && ['test', 'describe'].includes(callee.value);
  return isDeclaration ? callee.value : undefined;
}

/**
 * The titles that one call of `test` or `describe` declares.
 *
 * @param {Node} call
 * @param {Map<string, Node>} constants
 * @returns {TestName[]}
 */
function titlesOf({ callee, arguments: [title] }, constants) {
  const written = textOf(title.expression);
  if (callee.type !== 'CallExpression') return [{ written, filled: written }];
  return rowsOf(callee.arguments[0].expression, constants).map((row) => {
    const values = row.map(textOf);
    const filled = written.replaceAll(/%[sdifjop]/g, (placeholder) => values.shift() ?? placeholder);
    return { written, filled };
  });
}

/**
 * The cells of each row of a table of `each`. A computed table counts as one row, whose only cell is its expression.
 *
 * @param {Node} table
 * @param {Map<string, Node>} constants
 * @returns {Node[][]}
 */
function rowsOf(table, constants) {
  const constant = table.type === 'Identifier' ? constants.get(table.value) : undefined;
  if (constant !== undefined) return rowsOf(constant, constants);
  if (table.type === 'TsConstAssertion') return rowsOf(table.expression, constants);
  return elementsOf(table).map(elementsOf);
}

/**
 * The elements of an array literal, or else the node itself.
 *
 * @param {Node} node
 * @returns {Node[]}
 */
function elementsOf(node) {
  if (node.type !== 'ArrayExpression') return [node];
  return node.elements.map((/** @type {Node} */ element) => element.expression);
}

/**
 * The text of a literal. Any other expression gives all the strings in it, so that a tag in one branch is not missed.
 *
 * @param {Node} node
 * @returns {string}
 */
function textOf(node) {
  if (['StringLiteral', 'NumericLiteral', 'BooleanLiteral'].includes(node.type)) return String(node.value);
  if (node.type !== 'TemplateLiteral') return childrenOf(node).map(textOf).join('');
  const inserted = node.expressions.map(textOf);
  return node.quasis.map((/** @type {Node} */ { cooked }) => cooked + (inserted.shift() ?? '')).join('');
}

/**
 * The values of the variables at the top level of a file, by name.
 *
 * @param {Node} program
 * @returns {Map<string, Node>}
 */
function constantsOf(program) {
  /** @type {Node[]} */
  const declarators = program.body.flatMap((/** @type {Node} */ statement) => statement.declarations ?? []);
  return new Map(declarators.filter(({ init }) => init).map(({ id, init }) => [id.value, init]));
}

/** @type {(node: Node) => Node[]} */
function childrenOf(node) {
  return Object.values(node).filter((value) => typeof value === 'object' && value !== null);
}

/** @type {(outer: TestName, inner: TestName) => TestName} */
function joined(outer, inner) {
  return { written: `${outer.written} ${inner.written}`, filled: `${outer.filled} ${inner.filled}` };
}

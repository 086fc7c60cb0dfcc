// Finds the tests of a release that use only its public API, and points their imports at the packages' entry points.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import ts from 'typescript';

/** Modules in these folders support tests. All others are the product. */
const helperPath = /\/(test|testing|e2e)\//;

/** The tests of a0db18cf start their servers with this private module. They get the release's own copy of it. */
const subprocessModule = {
  specifier: '@synod/server/internal/subprocess',
  file: 'packages/server/src/internal/subprocess.js',
};

/** Internal entry points that the ledger has taken over, with their tests. No program may rely on an internal one. */
const movedInternals = ['@synod/kernel/internal/statement-warnings', '@synod/kernel/internal/transfer-reasons'];

/**
 * A test qualifies if each name that it or one of its helpers imports from the product is exported by an entry point of
 * that release. Today's packages play no part in the choice, so a lost export fails a test instead of excluding it.
 * The qualifying files are rewritten in place, with their line numbers kept.
 *
 * @param {string} root a copy of the release, without `node_modules`
 * @param {string[]} projects the folders of its packages, relative to `root`
 * @returns {string[]} the test files, relative to `root`
 */
export function extractPublicTests(root, projects) {
  const entries = new Map(projects.flatMap((project) => entryPointsOf(join(root, project))));
  for (const specifier of movedInternals) entries.delete(specifier);
  const tests = readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((file) => /\.test\.tsx?$/.test(file));
  const program = ts.createProgram([...entries.values(), ...tests.map((file) => join(root, file))], {
    module: ts.ModuleKind.NodeNext,
    jsx: ts.JsxEmit.Preserve,
    noLib: true,
    types: [],
    paths: Object.fromEntries([...entries].map(([specifier, file]) => [specifier, [file]])),
  });
  const checker = program.getTypeChecker();
  /** @param {ts.Symbol} symbol */
  const original = (symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol);

  /** @type {Map<ts.Symbol, { specifier: string, name: string, isType: boolean }>} */
  const exported = new Map();
  for (const [specifier, file] of entries) {
    const source = program.getSourceFile(file);
    const module = source && checker.getSymbolAtLocation(source);
    for (const symbol of module ? checker.getExportsOfModule(module) : []) {
      const isType = symbol.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration) ?? false;
      if (!original(symbol).declarations || (isType && exported.has(original(symbol)))) continue;
      exported.set(original(symbol), { specifier, name: symbol.name, isType });
    }
  }

  /**
   * The same import or export, from entry points. Undefined if one of its names is private.
   *
   * @param {ts.ImportDeclaration | ts.ExportDeclaration} statement
   */
  function fromEntryPoints(statement) {
    const isImport = ts.isImportDeclaration(statement);
    const names = isImport ? statement.importClause?.namedBindings : statement.exportClause;
    if (!names || !('elements' in names)) return undefined;
    const lines = names.elements.map((element) => {
      const symbol = checker.getSymbolAtLocation(element.name);
      const found = symbol && exported.get(original(symbol));
      const isType = ts.isTypeOnlyImportOrExportDeclaration(element);
      if (!found || (found.isType && !isType)) return undefined;
      const keyword = `${isImport ? 'import' : 'export'}${isType ? ' type' : ''}`;
      return `${keyword} { ${found.name} as ${element.name.text} } from '${found.specifier}';`;
    });
    return lines.includes(undefined) ? undefined : lines.join(' ');
  }

  /**
   * Adds the new text of a file and of its helpers to `texts`. Returns false if one of them needs a private module.
   *
   * @param {ts.SourceFile} source
   * @param {Map<string, string>} texts
   * @returns {boolean}
   */
  function rewrite(source, texts) {
    if (texts.has(source.fileName)) return true;
    texts.set(source.fileName, source.text);
    if (/(import|mockModule)\(\s*['`]\./.test(source.text)) return false;
    let { text } = source;
    for (const statement of source.statements.toReversed()) {
      if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement)) continue;
      const from = statement.moduleSpecifier;
      if (!from || !ts.isStringLiteral(from) || entries.has(from.text) || !/^(\.|@synod\/)/.test(from.text)) continue;
      if (from.text === subprocessModule.specifier) {
        const ownCopy = relative(dirname(source.fileName), join(root, subprocessModule.file));
        text = `${text.slice(0, from.getStart())}'${ownCopy}'${text.slice(from.end)}`;
        continue;
      }
      const replacement = fromEntryPoints(statement);
      if (replacement === undefined) {
        const target = checker.getSymbolAtLocation(from)?.declarations?.find(ts.isSourceFile);
        if (!target || !helperPath.test(relative(root, target.fileName)) || !rewrite(target, texts)) return false;
      } else {
        const lineBreaks = statement.getText().replace(/[^\n]/g, '');
        text = text.slice(0, statement.getStart()) + replacement + lineBreaks + text.slice(statement.end);
      }
    }
    texts.set(source.fileName, text);
    return true;
  }

  return tests.filter((test) => {
    /** @type {Map<string, string>} */
    const texts = new Map();
    const source = program.getSourceFile(join(root, test));
    if (!source || !rewrite(source, texts)) return false;
    for (const [file, text] of texts) writeFileSync(file, text);
    return true;
  });
}

/**
 * The specifier and source file of each entry point. Patterns are internal.
 *
 * @param {string} folder
 * @returns {[string, string][]}
 */
function entryPointsOf(folder) {
  const { name, exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  return Object.entries(exports).flatMap(([path, target]) => {
    const source = target['@synod/source'];
    return source && !path.includes('*') ? [[name + path.slice(1), join(folder, source)]] : [];
  });
}

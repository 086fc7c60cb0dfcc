// What an editor shows for a program, according to TypeScript's language service. In a program, `‸` marks the cursor.
import { join } from 'node:path';
import ts from 'typescript';
import { repository } from '../../tools/build/shipped.mjs';

const cursor = '‸';
const settings = {
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2023,
  strict: true,
  types: ['node'],
  typeRoots: [join(repository, 'node_modules', '@types')],
};

export class Editor {
  #file;
  #service;
  #text = '';

  /** @param {string} project the folder in which the program finds its packages */
  constructor(project) {
    this.#file = join(project, 'unsaved.mts');
    const readFile = (/** @type {string} */ name) => (name === this.#file ? this.#text : ts.sys.readFile(name));
    this.#service = ts.createLanguageService({
      getScriptFileNames: () => [this.#file],
      getScriptVersion: (name) => (name === this.#file ? this.#text : ''),
      getScriptSnapshot: (name) => {
        const text = readFile(name);
        return text === undefined ? undefined : ts.ScriptSnapshot.fromString(text);
      },
      getCurrentDirectory: () => project,
      getCompilationSettings: () => settings,
      getDefaultLibFileName: ts.getDefaultLibFilePath,
      fileExists: (name) => name === this.#file || ts.sys.fileExists(name),
      realpath: (name) => ts.sys.realpath?.(name) ?? name,
      readFile,
    });
  }

  /**
   * @param {string} program
   * @returns {string[]}
   */
  completions(program) {
    const position = this.#open(program);
    const entries = this.#service.getCompletionsAtPosition(this.#file, position, {})?.entries ?? [];
    return entries.map(({ name }) => name);
  }

  /**
   * @param {string} program
   * @returns {string} the documentation, with its examples
   */
  hover(program) {
    const position = this.#open(program);
    const { documentation, tags = [] } = this.#service.getQuickInfoAtPosition(this.#file, position) ?? {};
    return [documentation, ...tags.map(({ text }) => text)].map(ts.displayPartsToString).join('\n');
  }

  /**
   * @param {string} program
   * @returns {string[]}
   */
  errors(program) {
    this.#open(program);
    const diagnostics = this.#service.getSemanticDiagnostics(this.#file);
    return diagnostics.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'));
  }

  /**
   * @param {string} program
   * @returns {number} the position of the cursor
   */
  #open(program) {
    this.#text = program.replace(cursor, '');
    return program.indexOf(cursor);
  }
}

import { SynodError } from '@synod/kernel';
import { readTextFile } from '@synod/kernel/text';
import { LineCounter, parseAllDocuments } from 'yaml';
import { configError } from './config-error.js';
import { tooDeep, YamlValues } from './yaml-values.js';

const tabAsIndent = 'Tabs are not allowed as indentation';

/** The text of a configuration file. Throws `SynodError` `config` if it cannot be read, is too large or is not text. */
export async function loadText(path: string): Promise<string> {
  try {
    return await readTextFile(path, { maxMiB: 16, format: 'YAML' });
  } catch (error) {
    if (error instanceof SynodError) throw configError(path, [], error.message);
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EISDIR') throw configError(path, [], 'is a directory: expected a YAML file');
    throw configError(path, [], code === 'ENOENT' ? 'there is no such file' : `cannot be read (${code})`);
  }
}

/**
 * The documents of a YAML text as mappings, lists and text: the failsafe schema leaves every scalar as it is written.
 * Throws `SynodError` `config` with line and column; also if there are more than `most` documents.
 */
export function readYaml(text: string, file: string, { most }: { readonly most: number }): unknown[] {
  const source = text.replace(/\r(?!\n)/g, '\n');
  const lines = new LineCounter();
  const refuse = (offset: number, what: string) => {
    const { line, col } = lines.linePos(offset);
    return configError(file, [], `line ${line}, column ${col}: ${what}`);
  };
  const values = new YamlValues(refuse);
  try {
    // Duplicate keys are found by `YamlValues`: the parser's own check takes quadratic time.
    const documents = parseAllDocuments(source, {
      schema: 'failsafe',
      stringKeys: true,
      uniqueKeys: false,
      lineCounter: lines,
      prettyErrors: false,
    });
    return Array.from(documents).flatMap((document, i) => {
      const problem = document.errors[0] ?? document.warnings[0];
      if (problem?.code === 'RESOURCE_EXHAUSTION') throw refuse(problem.pos[0], tooDeep);
      if (problem) throw refuse(problem.pos[0], hiddenCause(source, problem.pos[0]) ?? problem.message);
      const value = values.of(document.contents);
      if (i < most) return [value];
      if (value === '' || value === null) return []; // after a last `---`
      throw refuse(
        document.range[0],
        most === 1 ? 'found a second YAML document: only one is allowed' : `more than ${most} documents`,
      );
    });
  } catch (error) {
    throw error instanceof RangeError ? configError(file, [], tooDeep) : error;
  }
}

/** What an editor, or copying from a web page, left in the line at `offset`. The parser's message may not show it. */
function hiddenCause(text: string, offset: number): string | undefined {
  const start = text.slice(0, offset).lastIndexOf('\n') + 1;
  const line = text.slice(start).split('\n', 1)[0]!;
  if (/^\uFEFF?[ -]*\t\s*[^\s#]/.test(line)) return tabAsIndent;
  if (line.startsWith('```')) return 'this is a Markdown code fence: remove the lines with ```';
  return line.includes('\u00a0')
    ? 'this line contains a no-break space (U+00A0): replace it with an ordinary space'
    : undefined;
}

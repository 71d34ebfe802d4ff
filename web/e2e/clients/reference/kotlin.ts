// Extracts public declarations from Kotlin source. It relies on explicit API mode for `public`, and on ktlint for indentation.

import type { Declaration } from './page';

const INDENT = '    ';
const MODIFIERS = '(?:(?:abstract|const|data|fun|inline|open|operator|override|sealed|suspend|value) )*';
const PUBLIC = new RegExp(`^(?:public|override) ${MODIFIERS}(class|interface|object|fun|val|var|typealias|constructor)\\b ?(\\w*)`);
const NOT_PUBLIC = /^(?:(?:private|internal|package|import|init) |\/\/|[})\]])/;
const DOC_OR_ANNOTATION = /^(?:\/\*\*| \*|@[\w:.]+(?:\(.*\))?$)/;
const STRING_OR_COMMENT = /"(?:\\.|[^"\\\n])*"|\/\*.*?\*\/|\/\/[^\n]*/gs;

/** Reads the declarations that start in the first column of `source`. `file` is for error messages. */
export function kotlinDeclarations(file: string, source: string): Declaration[] {
  const lines = source.split('\n');
  const declarations: Declaration[] = [];
  let preamble: string[] = [];
  for (const [index, line] of lines.entries()) {
    if (DOC_OR_ANNOTATION.test(line)) {
      preamble.push(line);
      continue;
    }
    if (line && !line.startsWith(INDENT) && !NOT_PUBLIC.test(line)) {
      const [, kind, name = ''] = PUBLIC.exec(line) ?? [];
      if (!kind || (!name && kind !== 'constructor')) throw new Error(`${file}: cannot read this declaration: ${line}`);
      const rest = lines.slice(index).join('\n');
      const code = ['class', 'interface', 'object'].includes(kind) ? readType(file, rest) : readMember(file, rest, kind);
      declarations.push({ name, code: [...preamble, code.replace(/^public /, '')].join('\n') });
    }
    preamble = [];
  }
  return declarations;
}

/** The text before the body or initialiser, which is the first of `{`, `=`, `by` or a line break outside parentheses. */
function headerOf(source: string): string {
  const masked = source.replace(STRING_OR_COMMENT, (text) => '_'.repeat(text.length));
  let depth = 0;
  for (const { 0: token, index } of masked.matchAll(/[()\n]| \{| =| by | : this\(/g)) {
    if (token.endsWith('(') && (token === '(' || depth > 0)) depth++;
    else if (token === ')') depth--;
    else if (depth === 0) return source.slice(0, index);
  }
  return source;
}

function readMember(file: string, source: string, kind: string): string {
  const header = headerOf(source);
  const line = source.split('\n', 1)[0]!;
  if (kind === 'typealias' ? line.endsWith('=') : /[:,]$/.test(header)) throw new Error(`${file}: cannot read this declaration: ${line}`);
  return kind === 'typealias' ? line : header;
}

function readType(file: string, source: string): string {
  const header = headerOf(source);
  if (/[:,]$/.test(header)) throw new Error(`${file}: cannot read the supertypes of: ${header}`);
  const body = /^ \{\n(.*?)^\}/ms.exec(source.slice(header.length));
  const inner = body?.index === 0 ? body[1]!.replace(/^ {4}/gm, '') : '';
  const members = kotlinDeclarations(file, inner).map(({ code }) => code);

  // Of a hidden constructor, only the public properties remain.
  const hidden = / (?:internal|private) constructor\((?:\n.*?\n|[^\n]*?)\)(?= :|$)/s.exec(header)?.[0] ?? '';
  const properties = hidden.match(/(?<=public )va[lr] [^=\n]*?(?= =|,$|\)$)/gm) ?? [];
  const signature = header
    .replace(hidden, '')
    .replace(/\b(?:internal|private) va[lr] /g, '')
    .replace(/\bpublic (?=va[lr] )/g, '')
    .replace(/( : \w+)\(.*\)$/, '$1');
  const content = [properties.join('\n'), ...members].filter(Boolean).join('\n\n');
  return content ? `${signature} {\n${content.replace(/^(?=.)/gm, INDENT)}\n}` : signature;
}

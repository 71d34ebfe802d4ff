// Parses one TypeScript declaration file into its declarations, imports and exports.

import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseSync, Visitor, type ESTree } from 'rolldown/utils';
import type { Declaration } from './page';

/** A name in the scope of a file, or among its exports. */
export interface Reference {
  file: string;
  name: string;
}

export interface LocalDeclaration extends Declaration {
  file: string;
  isType: boolean;
  /** The names that the signature mentions. */
  mentions: Reference[];
}

export class DeclarationFile {
  readonly declarations = new Map<string, LocalDeclaration>();
  /** Imports and re-exports, by their name in this file. */
  readonly imports = new Map<string, Reference>();
  readonly exports: string[] = [];
  /** The files of `export type *`. */
  readonly starExports: string[] = [];
  private readonly source: string;
  private readonly docComments: ESTree.Span[];
  private readonly mentions: (Reference & ESTree.Span)[] = [];

  constructor(private readonly file: string) {
    this.source = readFileSync(file, 'utf8');
    const { program, comments, errors } = parseSync(file, this.source);
    if (errors[0]) throw new Error(`${file}: ${errors[0].message}`);
    this.docComments = comments.filter(({ type, value }) => type === 'Block' && value.startsWith('*'));
    new Visitor({
      TSTypeReference: ({ typeName }) => this.mention(typeName),
      TSTypeQuery: ({ exprName }) => this.mention(exprName),
      TSInterfaceHeritage: ({ expression }) => this.mention(expression),
      TSClassImplements: ({ expression }) => this.mention(expression),
      ClassDeclaration: ({ superClass }) => this.mention(superClass),
      TSImportType: ({ qualifier, source }) => this.mention(qualifier, this.resolve(source.value)),
    }).visit(program);
    for (const statement of program.body) this.read(statement);
  }

  private read(statement: ESTree.Directive | ESTree.Statement): void {
    if (statement.type === 'ImportDeclaration') {
      const file = this.resolve(statement.source.value);
      for (const specifier of file ? statement.specifiers : []) {
        if (specifier.type !== 'ImportSpecifier') this.reject(statement);
        this.imports.set(specifier.local.name, { file: file!, name: this.nameOf(specifier.imported) });
      }
    } else if (statement.type === 'ExportAllDeclaration') {
      if (statement.exported || statement.exportKind !== 'type') this.reject(statement);
      this.starExports.push(this.resolve(statement.source.value) ?? this.reject(statement));
    } else if (statement.type === 'ExportNamedDeclaration') {
      if (statement.declaration) this.exports.push(this.declare(statement.declaration, statement));
      for (const { local, exported } of statement.specifiers) {
        const name = this.nameOf(exported);
        // The page would show a renamed export under its old name.
        if (name !== this.nameOf(local)) this.reject(statement);
        if (statement.source) this.imports.set(name, { file: this.resolve(statement.source.value) ?? this.reject(statement), name });
        this.exports.push(name);
      }
    } else {
      this.declare(statement, statement);
    }
  }

  /** Returns the declared name. Overloads are merged. */
  private declare(node: ESTree.Directive | ESTree.Statement, statement: ESTree.Span): string {
    const isType = node.type === 'TSInterfaceDeclaration' || node.type === 'TSTypeAliasDeclaration' || node.type === 'ClassDeclaration';
    let name: string;
    if (isType || node.type === 'TSDeclareFunction') name = this.nameOf(node.id ?? node);
    else if (node.type === 'VariableDeclaration' && node.declarations.length === 1) name = this.nameOf(node.declarations[0]!.id);
    else this.reject(statement);

    const doc = this.docComments.find(({ end }) => end <= statement.start && !this.source.slice(end, statement.start).trim());
    const signature = (node.type === 'ClassDeclaration' ? this.publicPart(node) : this.text(node))
      .replace(/^declare /, '')
      .replace(/import\(['"]\.[^)]*\)\./g, '')
      .replace(/^(?: {4})+/gm, (indent) => indent.slice(indent.length / 2));
    const earlier = this.declarations.get(name);
    const code = [earlier?.code, doc && this.text(doc), signature].filter(Boolean).join('\n');
    const mentions = [...(earlier?.mentions ?? []), ...this.mentions.filter(({ start, end }) => start >= node.start && end <= node.end)];
    this.declarations.set(name, { file: this.file, name, code, isType, mentions });
    return name;
  }

  /** Leaves out private and protected members with their comments. A private constructor stays, to show that it cannot be called. */
  private publicPart(node: ESTree.Class): string {
    let from = node.body.start + 1;
    let code = this.source.slice(node.start, from);
    for (const member of node.body.body) {
      const restricted = 'accessibility' in member && (member.accessibility === 'private' || member.accessibility === 'protected');
      const hidden = restricted || ('key' in member && member.key.type === 'PrivateIdentifier');
      if (!hidden || ('kind' in member && member.kind === 'constructor')) code += this.source.slice(from, member.end);
      from = member.end;
    }
    return code + this.source.slice(from, node.end);
  }

  private mention(node: ESTree.Node | null, file: string | null = this.file): void {
    if (file && node?.type === 'Identifier') this.mentions.push({ file, name: node.name, start: node.start, end: node.end });
  }

  /** Returns null for another package. */
  private resolve(specifier: string): string | null {
    return specifier.startsWith('.') ? join(dirname(this.file), specifier.replace(/(\.js)?$/, '.d.ts')) : null;
  }

  private nameOf(node: ESTree.Node): string {
    return node.type === 'Identifier' ? node.name : this.reject(node);
  }

  private text({ start, end }: ESTree.Span): string {
    return this.source.slice(start, end);
  }

  private reject(node: ESTree.Span): never {
    throw new Error(`${this.file}: cannot read this declaration: ${this.text(node).slice(0, 200)}`);
  }
}

// Lists what the entry points of built npm packages export, and the other types that their signatures mention.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DeclarationFile, type LocalDeclaration, type Reference } from './declaration-file';
import type { Section } from './page';

interface Manifest {
  name: string;
  /** A style sheet is a plain path. */
  exports: Record<string, { types: string } | string>;
}

/** The protocol reference covers these. */
const isWireType = ({ file, isType }: LocalDeclaration): boolean => isType && file.endsWith('generated/types.d.ts');

class Resolver {
  private readonly files = new Map<string, DeclarationFile>();

  exportsOf(file: string): LocalDeclaration[] {
    const { exports, starExports } = this.open(file);
    const named = exports.map((name) => {
      const declaration = this.find({ file, name });
      if (!declaration) throw new Error(`${file}: cannot find the declaration of ${name}`);
      return declaration;
    });
    const starred = starExports.flatMap((each) => this.exportsOf(each)).filter(({ name, isType }) => isType && !exports.includes(name));
    return [...new Set([...named, ...starred])];
  }

  /** Finds nothing for a global, a type parameter or a name from another package. */
  find({ file, name }: Reference): LocalDeclaration | undefined {
    const { declarations, imports, starExports } = this.open(file);
    const imported = imports.get(name);
    if (imported) return this.find(imported);
    return declarations.get(name) ?? starExports.flatMap((each) => this.exportsOf(each)).find((each) => each.name === name);
  }

  private open(file: string): DeclarationFile {
    if (!this.files.has(file)) this.files.set(file, new DeclarationFile(file));
    return this.files.get(file)!;
  }
}

/** `packages` are the directories of installed packages. */
export function typescriptSections(packages: string[]): Section[] {
  const resolver = new Resolver();
  const sections = packages.flatMap((directory) => {
    const { name, exports } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest;
    return Object.entries(exports).flatMap(([path, entry]) => {
      if (typeof entry === 'string') return [];
      const declarations = resolver.exportsOf(join(directory, entry.types)).filter((each) => !isWireType(each));
      return { title: `\`${name}${path.slice(1)}\``, declarations };
    });
  });

  const reached = new Set(sections.flatMap(({ declarations }) => declarations));
  // Each package has its own copy of the files that they share, so declarations are compared by their code.
  const listed = new Set(Array.from(reached, ({ code }) => code));
  const supporting: LocalDeclaration[] = [];
  for (const { mentions } of reached) {
    for (const declaration of mentions.map((mention) => resolver.find(mention))) {
      if (!declaration || isWireType(declaration) || listed.has(declaration.code)) continue;
      reached.add(declaration);
      listed.add(declaration.code);
      supporting.push(declaration);
    }
  }
  return [...sections, { title: 'Supporting declarations', declarations: supporting }];
}

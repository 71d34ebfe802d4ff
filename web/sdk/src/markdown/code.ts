// Builds code nodes from the text between backticks.

import type { Code, InlineCode } from 'mdast';
import { decodeBasic } from './entities';

/** Any other first line is part of the code. */
const LANGUAGES = new Set(
  `bash c c# c++ clj cljs clojure console cpp cs csharp css csv dart diff dockerfile elixir elm erlang go golang graphql groovy haskell hcl html http
ini java javascript js json jsonc jsx julia kotlin kt latex less lisp lua makefile markdown md nginx nix objc ocaml patch perl php plaintext powershell proto protobuf py python
r racket rb rs ruby rust scala scheme scss sh shell sql svelte swift terraform text toml ts tsx txt typescript vue xml yaml yml zig zsh`.split(
    /\s/,
  ),
);

/** Slack escapes characters and wraps URLs even inside code. */
const fromSlack = (code: string): string =>
  decodeBasic(
    code.replace(
      /<([a-z][\w+.-]*:(?:\/\/|(?<=mailto:|tel:))[^<>|\s]+)(?:\|([^<>]*))?>/gi,
      (_, url: string, label?: string) => label ?? url,
    ),
  );

export function inlineCode(content: string, imported: boolean): InlineCode {
  // Padding is syntax only where it separates a backtick from the delimiter.
  const value = /^ (`.*|.*`) $/.exec(content)?.[1] ?? content;
  return { type: 'inlineCode', value: imported ? fromSlack(value) : value };
}

export function codeBlock(content: readonly string[], imported: boolean): Code {
  const lines = [...content];
  if (lines.length > 1 && !lines.at(-1)!.trim()) lines.pop();
  const first = lines[0]!.trim();
  const lang = lines.length > 1 && LANGUAGES.has(first.toLowerCase()) ? first : null;
  if (lang || !first) lines.shift();
  const value = lines.join('\n');
  return { type: 'code', lang, value: imported ? fromSlack(value) : value };
}

// Parses message text in the chat dialect of docs/use/formatting.md. Pure. Only http, https and mailto URLs become links.

import type { Nodes, Root } from 'mdast';
import { blocks } from './blocks';
import { inline } from './inline';
import { Source } from './source';
import { structure } from './structure';
import { treeOf } from './tree';

/** CommonMark constructs that drop characters from ordinary chat text. The extensions replace those that chat needs. */
const DISABLED = ['attention', 'autolink', 'blockQuote', 'characterEscape', 'characterReference', 'codeIndented', 'codeText', 'hardBreakEscape', 'htmlText', 'labelEnd', 'labelStartImage', 'labelStartLink', 'list'];
const CACHED_MAX = 400;
/** Longer than any message: the revisions of a long document are not cached. */
const CACHED_LENGTH_MAX = 20_000;
const cache = new Map<string, Root>();

export function parseUncached(text: string, imported: boolean): Root {
  // micromark's offsets do not count a byte order mark.
  const source = new Source(text.startsWith('\ufeff') ? text.slice(1) : text, imported);
  const tree = treeOf(text, [blocks(source), inline(source), { disable: { null: DISABLED } }]);
  structure(tree, source);
  return tree;
}

/** The tree is shared with later callers and must not be changed. */
export function parse(text: string, imported: boolean): Root {
  if (text.length > CACHED_LENGTH_MAX) return parseUncached(text, imported);
  const key = (imported ? '1' : '0') + text;
  const known = cache.get(key);
  if (known) return known;
  const tree = parseUncached(text, imported);
  if (cache.size >= CACHED_MAX) cache.delete(cache.keys().next().value!);
  cache.set(key, tree);
  return tree;
}

export interface PlainOptions {
  imported?: boolean;
  /** Stands in for hidden text. */
  spoiler?: string;
  emoji?: (shortcodes: string) => string;
}

const BLOCK_PARENTS = new Set(['root', 'blockquote', 'list', 'listItem', 'table', 'tableRow']);

/** The message as one unformatted line, for previews, quotes and accessible names. */
export function plain(text: string, nameOf: (id: string) => string, { imported = false, spoiler = '▒▒▒', emoji }: PlainOptions = {}): string {
  const flat = (node: Nodes): string => {
    if (node.type === 'mention') return `@${nameOf(node.user)}`;
    if (node.type === 'channel') return `#${node.value}`;
    if (node.type === 'spoiler') return spoiler;
    if (node.type === 'shortcodes' && emoji) return emoji(node.value);
    if (!('children' in node)) return 'value' in node ? node.value : '';
    const marker = node.type !== 'listItem' ? '' : node.number ? `${node.number}. ` : '• ';
    return marker + node.children.map(flat).join(BLOCK_PARENTS.has(node.type) ? ' ' : '');
  };
  return flat(parse(text, imported)).replace(/\s+/g, ' ').trim();
}

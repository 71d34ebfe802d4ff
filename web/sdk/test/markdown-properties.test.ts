// Properties of the parser on generated text. To fuzz it, set FUZZ_RUNS and FUZZ_SEED.

import * as fc from 'fast-check';
import type { Nodes } from 'mdast';
import { expect, test } from 'vitest';
import { parse } from '../src/markdown';
import { mentioned } from '../src/mentions';

const OPTIONS = { seed: Number(process.env.FUZZ_SEED ?? 1), numRuns: Number(process.env.FUZZ_RUNS ?? 1_000) };
const NO_TIMEOUT = 0;

const piece = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(' ', ' ', '\n', 'a', 'word', '7', '字') },
  {
    weight: 6,
    arbitrary: fc.constantFrom(
      ...'*_~|`\\[]()<>#+-!&:;.@=\t\r\ufeff'.split(''),
      '**',
      '||',
      '~~',
      '``',
      '```',
      '```js\n',
      '\r\n',
      '\n\n',
      '\n> ',
      '\n- ',
      '\n  ',
      '\n2. ',
      '\n# ',
      '\n---\n',
      '\na|b\n-|-\n',
      '&gt;',
      '&#35;',
      ':tada:',
      'https://x.test/',
      'www.',
      'a@x.test',
      '](https://y.test)',
      '<@here>',
    ),
  },
  { weight: 1, arbitrary: fc.uuid().map((id) => `<@${id}>`) },
  { weight: 1, arbitrary: fc.string({ unit: 'grapheme', maxLength: 2 }) },
);
const run = fc.array(piece, { maxLength: 6 }).map((pieces) => pieces.join(''));
const wrapped = fc
  .tuple(fc.constantFrom('*', '_', '**', '***', '~~', '||', '`', '```', '['), run)
  .map(([mark, inner]) => ` ${mark}${inner}${mark === '[' ? '](https://y.test)' : mark} `);
const message = fc.array(fc.oneof(run, wrapped), { maxLength: 8 }).map((parts) => parts.join(''));

const descendants = (node: Nodes): Nodes[] => [node, ...('children' in node ? node.children.flatMap(descendants) : [])];
const literal = (text: string) => text.replace(/\s/g, '').replace(/[.*+?^${}()|[\]\\]/g, '\\$&');

/** A pattern for the sources that a node may come from: its visible text, in order, inside the delimiters of its own formatting. */
function sources(node: Nodes, quotes = 0): string {
  const prefix = quotes > 0 ? '>*' : '';
  const lines = (text: string) => text.split('\n').map(literal).join(prefix);
  const parts = 'children' in node ? node.children.map((child) => sources(child, quotes + Number(node.type === 'blockquote'))) : [];
  const inner = parts.join('');
  switch (node.type) {
    case 'root':
    case 'paragraph':
    case 'tableCell':
      return inner;
    case 'text':
    case 'shortcodes':
      return lines(node.value);
    case 'emphasis':
      return `[*_]${inner}[*_]`;
    case 'strong':
      return `\\*\\*${inner}\\*\\*`;
    case 'delete':
      return `~~${inner}~~`;
    case 'spoiler':
      return `\\|\\|${inner}\\|\\|`;
    case 'inlineCode':
      return `\`+${literal(node.value)}\`+`;
    case 'code':
      return `\`{3,}${lines(`${node.lang ?? ''}\n${node.value}\n`)}\`{3,}`;
    case 'link':
      return `(?:${inner}|<${inner}>|\\[${inner}\\]\\(${literal(node.url)}\\))`;
    case 'mention':
      return `<@${node.user}>`;
    case 'label':
      return `<${node.value}>`;
    case 'heading':
      return `#{${node.depth}}${inner}`;
    case 'thematicBreak':
      return '---';
    case 'blockquote':
      return `>${parts.join('>*')}>*`;
    case 'list':
      return parts.join(prefix);
    case 'listItem':
      return (node.number ? `${node.number}\\.` : '[-*]') + parts.join(prefix);
    case 'table':
      return [parts[0], '[-:|]+', ...parts.slice(1)].join(prefix);
    case 'tableRow':
      return `\\|?${parts.join('\\|')}\\|?`;
    default:
      throw new Error(`unexpected node: ${node.type}`);
  }
}

test(
  'no character is lost or added, except the delimiters of formatting that was applied',
  async () => {
    const seen = new Set<string>();
    await fc.assert(
      fc.property(message, (text) => {
        const tree = parse(text, false);
        for (const node of descendants(tree)) seen.add(node.type);
        expect(text.replace(/\s/g, '')).toMatch(new RegExp(`^${sources(tree)}$`));
      }),
      OPTIONS,
    );
    expect([...seen]).toEqual(
      expect.arrayContaining([
        'emphasis',
        'strong',
        'delete',
        'spoiler',
        'inlineCode',
        'code',
        'link',
        'heading',
        'blockquote',
        'list',
        'table',
      ]),
    );
  },
  NO_TIMEOUT,
);

test(
  'a line without formatting also keeps its white space',
  async () => {
    await fc.assert(
      fc.property(
        message.map((text) => text.replace(/[\r\n]/g, ' ').trim()),
        (text) => {
          const [, block, only, ...rest] = descendants(parse(text, false));
          if (block?.type === 'paragraph' && only?.type === 'text' && rest.length === 0) expect(only.value).toBe(text);
        },
      ),
      OPTIONS,
    );
  },
  NO_TIMEOUT,
);

test(
  'exactly the mentions that notify are shown as mentions, and every link is http, https or mailto',
  async () => {
    await fc.assert(
      fc.property(message, fc.boolean(), (text, imported) => {
        const nodes = descendants(parse(text, imported));
        expect([...new Set(nodes.flatMap((node) => (node.type === 'mention' ? node.user : [])))]).toEqual(mentioned(text));
        for (const node of nodes) if (node.type === 'link') expect(node.url).toMatch(/^(https?|mailto):/i);
      }),
      OPTIONS,
    );
  },
  NO_TIMEOUT,
);

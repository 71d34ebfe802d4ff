// The micromark extension for inline syntax: code, mentions, links, shortcodes and formatting delimiters.

import type { Link, PhrasingContent } from 'mdast';
import type { Construct, Extension } from 'micromark-util-types';
import { inlineCode } from './code';
import { decodeBasic } from './entities';
import { consumeTo, type Source } from './source';

/** The node that starts at an offset, and the length of its source. Only `code` may match a backtick. */
type Rule = (source: Source, at: number) => [length: number, node: PhrasingContent] | null;

const rule =
  (pattern: RegExp, build: (...groups: string[]) => PhrasingContent): Rule =>
  (source, at) => {
    const match = source.match(pattern, at);
    return match && [match[0].length, build(...match)];
  };
const link = (url: string, value: string): Link => ({ type: 'link', url, children: [{ type: 'text', value }] });

const code: Rule = (source, at) => {
  const range = source.code.find(({ from }) => from === at);
  return range ? [range.to - at, inlineCode(source.text.slice(at + range.ticks, range.to - range.ticks), source.imported)] : null;
};

/** Scripts that put no space between words count as a word boundary. */
export const UNSPACED = String.raw`\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\p{sc=Thai}\u3000-\u303f\u30fc\uff00-\uff65\p{Extended_Pictographic}\ufe0f`;
const BEFORE_OPENER = new RegExp(String.raw`(?<=(?:^|^&gt;|[\s([{"'¿¡—–\p{Pi}\p{Pf}„${UNSPACED}])[*_~|]{0,8})`, 'muy');
const AFTER_CLOSER = new RegExp(
  String.raw`[*_~|]{0,8}(?:$|[\s)\]},;:!?"'…—–،؛؟\p{Pi}\p{Pf}${UNSPACED}]|\.(?![\p{L}\p{N}])|-\p{L}{2})`,
  'uy',
);

const delimiter: Rule = (source, at) => {
  const value = source.match(/\*+|_+|~+|\|+/y, at)![0];
  const end = at + value.length;
  const opens = !!source.match(BEFORE_OPENER, at) && !!source.match(/[^\s),]/y, end);
  const closes = !!source.match(/(?<=[^\s\\(])/y, at) && !!source.match(AFTER_CLOSER, end);
  return [value.length, { type: 'delimiter', value, opens, closes }];
};

const bareUrl: Rule = (source, at) => {
  const found = source.match(/(?:https?:\/\/|(?<![./@-])www\.)[\p{L}\p{N}[][^\s<>`"“”\u3000-\u3011\uff01-\uff1f]*/iuy, at)?.[0];
  if (!found) return null;
  const text = withoutTrail(balanced(found), source.text.slice(0, at));
  const url = source.imported ? decodeBasic(text) : text;
  return [text.length, link(/^www/i.test(url) ? `http://${url}` : url, url)];
};

/** A URL ends before a closing bracket that it did not open. */
function balanced(url: string): string {
  let depth = 0;
  for (const bracket of url.matchAll(/[()[\]]/g)) {
    depth += '(['.includes(bracket[0]) ? 1 : -1;
    if (depth < 0) return url.slice(0, bracket.index);
  }
  return url;
}

/** Drops sentence punctuation, and delimiters that close formatting opened in `before`. */
function withoutTrail(url: string, before: string): string {
  const opened = /[*_~|]/.test(url) ? (before.match(/(?<![^\s(["'])[*_~|]+(?!\s)/g) ?? []).join('') : '';
  const trail = `.,;:!?'…${opened}`;
  let end = url.length;
  while (trail.includes(url[end - 1]!)) end--;
  return url.slice(0, end);
}

const TARGET = /\]\(((?:https?:\/\/|mailto:)(?:[^\s()<>`]|\([^\s()<>`]*\))+)\)/iy;
const ALPHANUMERIC = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789';

/** Rules with the characters that they can start with, in order of precedence. */
const RULES: readonly [string, Rule][] = [
  ['`', code],
  ['<', rule(/<@([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})>/iy, (_, user) => ({ type: 'mention', user: user.toLowerCase() }))],
  ['<', rule(/<(@here|@channel)>/y, (_, value) => ({ type: 'label', value }))],
  ['<', rule(/<#([0-9a-f-]{36})\|([^<>`\n\r]+)>/y, (_, room, value) => ({ type: 'channel', room, value }))],
  ['<', rule(/<((?:https?:\/\/|mailto:)[^\s<>`]+)>/iy, (_, url) => link(url, url))],
  [
    '[',
    rule(new RegExp(String.raw`\[(?=(?:[^[\]\n\r]|\[[^[\]\n\r]*\])+${TARGET.source})`, 'iy'), (value) => ({
      type: 'delimiter',
      value,
      opens: true,
      closes: false,
    })),
  ],
  [']', rule(TARGET, (value, url) => ({ type: 'delimiter', value, url, opens: false, closes: true }))],
  ['*_~|', delimiter],
  [':', rule(/(?<![a-z\d:])(?::[a-z\d_+-]{1,64}:)+(?![a-z\d:])/iy, (value) => ({ type: 'shortcodes', value }))],
  ['hHwW', bareUrl],
  [
    ALPHANUMERIC,
    rule(/(?<![\p{L}/.+-])[\w.+-]{1,64}@(?:[a-z\d-]+\.)+[a-z]{2,}(?![a-z\d]|[:.-][\w/~])/iuy, (address) =>
      link(`mailto:${address}`, address),
    ),
  ],
];

/** Slack's markup, which applies only to imported messages. */
const IMPORTED_RULES: readonly [string, Rule][] = [
  ['&', rule(/&(?:amp|lt|gt);/y, (entity) => ({ type: 'text', value: decodeBasic(entity) }))],
  [
    '<',
    rule(/<((?:https?:\/\/|mailto:)[^\s<>`|]+)(?:\|([^<>`\n\r]+))?>/iy, (_, url, label = url) =>
      link(decodeBasic(url), decodeBasic(label)),
    ),
  ],
  [
    '<',
    rule(/<([@#!])(?![0-9a-f-]{36}[>|])(?:[\w^]+\|@?)?([\p{L}\p{N}][^<>`|\n\r]{0,79})>/iuy, (_, sign, name) => ({
      type: 'label',
      value: (sign === '#' ? '#' : '@') + name,
    })),
  ],
];

export function inline(source: Source): Extension {
  const text: Record<number, Construct[]> = {};
  for (const [starts, find] of source.imported ? [...IMPORTED_RULES, ...RULES] : RULES) {
    // Trying every word as an email address is most of the work, and rarely needed.
    if (starts === ALPHANUMERIC && !/\w@/.test(source.text)) continue;
    const each = construct(source, find);
    if (ALPHANUMERIC.includes(starts[0]!))
      each.previous = (before) => before === null || !ALPHANUMERIC.includes(String.fromCharCode(before));
    for (const start of starts) (text[start.charCodeAt(0)] ??= []).push(each);
  }
  return { text };
}

function construct(source: Source, find: Rule): Construct {
  return {
    tokenize(effects, ok, nok) {
      return (first) => {
        const at = this.now().offset;
        const found = find(source, at);
        if (!found) return nok(first);
        effects.enter('chatNode', { node: found[1] });
        return consumeTo(this, effects, at + found[0], (next) => {
          effects.exit('chatNode');
          return ok(next);
        })(first);
      };
    },
  };
}

// Adds Markdown formatting to a selection in a draft, or removes it. Pure.

import { UNSPACED } from '@hubbub/sdk/markdown';

/** Replace `from..to` with `insert`, then select `selection`. */
export interface Edit {
  from: number;
  to: number;
  insert: string;
  selection: [start: number, end: number];
}

type Format = (text: string, from: number, to: number) => Edit;

const INSIDE_WORD = new RegExp(String.raw`^(?:(?![${UNSPACED}])[\p{L}\p{M}\p{N}]){2}$`, 'u');
const LIST_MARKER = /^(?:[-*]|\d+\.) /;

/** The quote, heading, list and task markers at the start of a line. */
export const blockMarkers = (line: string): string => /^(?:> |#+ |\d+\. |[-*] (?:\[[ x]\] )?)*/i.exec(line)![0];

/** Moves `at` out of a word, where a delimiter would be shown as typed. */
function wordEdge(text: string, at: number, step: 1 | -1): number {
  let edge = at;
  while (INSIDE_WORD.test(text.charAt(edge - 1) + text.charAt(edge))) edge += step;
  return edge;
}

function replace(from: number, to: number, selected: string, before = '', after = ''): Edit {
  const start = from + before.length;
  return { from, to, insert: before + selected + after, selection: [start, start + selected.length] };
}

const isBetween = (text: string, from: number, to: number, before: string, after: string): boolean =>
  text.endsWith(before, from) && text.startsWith(after, to);

function inline(mark: string): Format {
  const size = mark.length;
  const isWrapped = (part: string): boolean =>
    part.length > 2 * size && part.startsWith(mark) && part.indexOf(mark, size) === part.length - size;
  const toggleLine = (line: string): string => {
    const markers = blockMarkers(line);
    const rest = line.slice(markers.length);
    return markers + (isWrapped(rest) ? rest.slice(size, -size) : mark + rest + mark);
  };
  return (text, start, end) => {
    // A delimiter must touch its text, so white space stays outside.
    const selected = text.slice(start, end).trim();
    const from = text.indexOf(selected, start);
    const to = from + selected.length;
    if (isBetween(text, from, to, mark, mark)) return replace(from - size, to + size, selected);
    // Pressing the shortcut again after typing leaves the formatted text.
    if (!selected && text.startsWith(mark, to) && /\S/.test(text.charAt(to - 1))) return replace(to + size, to + size, '');
    const startsBlock = blockMarkers(selected) && (from === 0 || text[from - 1] === '\n');
    if (!selected.includes('\n') && !startsBlock && !isWrapped(selected)) return replace(from, to, selected, mark, mark);
    return replace(from, to, selected.replace(/\S(.*\S)?/g, toggleLine));
  };
}

function emphasis(mark: string): Format {
  const format = inline(mark);
  return (text, from, to) => (from === to ? format(text, from, to) : format(text, wordEdge(text, from, -1), wordEdge(text, to, 1)));
}

function block(pattern: RegExp, marker: (index: number) => string, replaced = pattern): Format {
  return (text, start, end) => {
    const from = text.slice(0, start).lastIndexOf('\n') + 1;
    const to = `${text}\n`.indexOf('\n', Math.max(start, end - 1));
    const lines = text.slice(from, to).split('\n');
    const removes = lines.every((line) => pattern.test(line));
    const changed = lines.map((line, index) => (removes ? '' : marker(index)) + line.replace(replaced, '')).join('\n');
    return start === end ? replace(from, to, '', changed) : replace(from, to, changed);
  };
}

const code: Format = (text, from, to) => {
  const [selected, open, close] = [text.slice(from, to), '```\n', '\n```'];
  if (isBetween(text, from, to, open, close)) return replace(from - open.length, to + close.length, selected);
  return selected.trim().includes('\n') ? replace(from, to, selected, open, close) : inline('`')(text, from, to);
};

const link: Format = (text, from, to) => {
  const selected = text.slice(from, to);
  if (!selected || /^https?:\/\/\S+$/.test(selected)) return replace(from, to, '', '[', `](${selected || 'https://'})`);
  return replace(from, to, 'https://', `[${selected}](`, ')');
};

export const FORMATS = {
  bold: emphasis('**'),
  italic: emphasis('_'),
  strike: emphasis('~~'),
  code,
  link,
  numbers: block(/^\d+\. /, (index) => `${index + 1}. `, LIST_MARKER),
  bullets: block(/^[-*] /, () => '- ', LIST_MARKER),
  quote: block(/^> /, () => '> '),
} satisfies Record<string, Format>;

export type FormatName = keyof typeof FORMATS;

// Adds Markdown formatting to a selection in a draft, or removes it. Pure.

/** Replace `from..to` with `insert`, then select `selection`. */
export interface Edit {
  from: number;
  to: number;
  insert: string;
  selection: [start: number, end: number];
}

type Format = (text: string, from: number, to: number) => Edit;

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
  return (text, start, end) => {
    // A delimiter must touch its text, so white space stays outside.
    const selected = text.slice(start, end).trim();
    const from = text.indexOf(selected, start);
    const to = from + selected.length;
    if (isBetween(text, from, to, mark, mark)) return replace(from - size, to + size, selected);
    // Pressing the shortcut again after typing leaves the formatted text.
    if (!selected && text.startsWith(mark, to) && /\S/.test(text.charAt(to - 1))) return replace(to + size, to + size, '');
    if (!selected.includes('\n') && !isWrapped(selected)) return replace(from, to, selected, mark, mark);
    return replace(
      from,
      to,
      selected.replace(/\S(.*\S)?/g, (line) => (isWrapped(line) ? line.slice(size, -size) : mark + line + mark)),
    );
  };
}

function block(pattern: RegExp, marker: (index: number) => string): Format {
  return (text, start, end) => {
    const from = text.slice(0, start).lastIndexOf('\n') + 1;
    const to = `${text}\n`.indexOf('\n', Math.max(start, end - 1));
    const lines = text.slice(from, to).split('\n');
    const removes = lines.every((line) => pattern.test(line));
    const changed = lines.map((line, index) => (removes ? '' : marker(index)) + line.replace(pattern, '')).join('\n');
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
  bold: inline('**'),
  italic: inline('_'),
  strike: inline('~~'),
  code,
  link,
  numbers: block(/^\d+\. /, (index) => `${index + 1}. `),
  bullets: block(/^[-*] /, () => '- '),
  quote: block(/^> /, () => '> '),
} satisfies Record<string, Format>;

export type FormatName = keyof typeof FORMATS;

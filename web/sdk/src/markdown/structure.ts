// Finishes a tree in place: joins lines into paragraphs, lists and tables, and pairs formatting delimiters.

import type { AlignType, Nodes, Paragraph, PhrasingContent, RootContent, TableRow } from 'mdast';
import { pairDelimiters } from './formatting';
import type { Source } from './source';

export function structure(node: Nodes, source: Source): void {
  if (node.type === 'paragraph' || node.type === 'heading' || node.type === 'tableCell')
    node.children = pairDelimiters(node.children, source.imported);
  else if ('children' in node) {
    if (node.type !== 'list') node.children = join(node.children, source);
    for (const child of node.children) structure(child, source);
  }
}

const adjacent = (above: Nodes, below: Nodes): boolean => above.position!.end.line + 1 === below.position!.start.line;
const isPipe = (node: PhrasingContent): boolean => node.type === 'delimiter' && node.value === '|';
const isRow = (node: RootContent | undefined): node is Paragraph => node?.type === 'paragraph' && node.children.some(isPipe);

function join(lines: readonly RootContent[], source: Source): RootContent[] {
  const blocks: RootContent[] = [];
  for (let i = 0; i < lines.length; i++) {
    const [line, below, last] = [lines[i]!, lines[i + 1], blocks.at(-1)];
    const align = isRow(line) && isRow(below) && adjacent(line, below) ? alignment(below, source) : null;
    if (line.type === 'listItem') {
      const ordered = line.number !== undefined;
      if (last?.type === 'list' && last.ordered === ordered) last.children.push(line);
      else blocks.push({ type: 'list', ordered, children: [line] });
    } else if (last?.type === 'table' && isRow(line) && adjacent(lines[i - 1]!, line)) last.children.push(row(line));
    else if (isRow(line) && align?.length === row(line).children.length) {
      blocks.push({ type: 'table', align, children: [row(line)] });
      i++;
    } else if (last?.type === 'paragraph' && line.type === 'paragraph' && adjacent(lines[i - 1]!, line))
      last.children.push({ type: 'text', value: '\n' }, ...line.children);
    else blocks.push(line);
  }
  return blocks;
}

/** The columns of a line such as `|---|--:|`, or null for any other line. */
function alignment({ position }: Paragraph, source: Source): AlignType[] | null {
  const cells = source.text
    .slice(position!.start.offset, position!.end.offset)
    .trim()
    .replace(/^\||\|$/g, '')
    .split('|')
    .map((cell) => cell.trim());
  return cells.every((cell) => /^:?-+:?$/.test(cell))
    ? cells.map((cell) => (!cell.endsWith(':') ? null : cell.startsWith(':') ? 'center' : 'right'))
    : null;
}

function row(line: Paragraph): TableRow {
  const cells: PhrasingContent[][] = [[]];
  for (const node of line.children) {
    if (isPipe(node)) cells.push([]);
    else cells.at(-1)!.push(node);
  }
  const isMargin = (cell: PhrasingContent[], i: number): boolean =>
    (i === 0 || i === cells.length - 1) && cell.every((node) => node.type === 'text' && !node.value.trim());
  return { type: 'tableRow', children: cells.filter((cell, i) => !isMargin(cell, i)).map((children) => ({ type: 'tableCell', children })) };
}

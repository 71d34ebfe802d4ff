// Pairs formatting delimiters. A delimiter without a partner stays in the message as text.

import type { PhrasingContent } from 'mdast';
import type { Delimiter } from './nodes';

type Style = 'emphasis' | 'strong' | 'delete' | 'spoiler';
type Styles = Readonly<Record<string, readonly Style[]>>;

const TYPED: Styles = {
  '*': ['emphasis'],
  _: ['emphasis'],
  '**': ['strong'],
  '***': ['strong', 'emphasis'],
  '~~': ['delete'],
  '||': ['spoiler'],
  '[': [],
};
const IMPORTED: Styles = { ...TYPED, '*': ['strong'], '~': ['delete'] };

export function pairDelimiters(nodes: readonly PhrasingContent[], imported: boolean): PhrasingContent[] {
  const styles = imported ? IMPORTED : TYPED;
  const output: PhrasingContent[] = [];
  /** The index in `output` of the latest opener of each kind. A kind never nests in itself, which bounds the depth. */
  const openers = new Map<string, number>();
  let lastContent = -1;

  const close = ({ value, url, position: closer }: Delimiter): boolean => {
    const from = openers.get(url ? '[' : value);
    if (from === undefined || lastContent < from) return false;
    lastContent = from;
    const position = { start: output[from]!.position!.start, end: closer!.end };
    const children = asText(output.splice(from).slice(1));
    for (const [kind, index] of openers) if (index >= from) openers.delete(kind);
    if (url) output.push({ type: 'link', url, position, children: withoutLinks(children) });
    else output.push(...styles[value]!.reduce<PhrasingContent[]>((inner, type) => [{ type, position, children: inner }], children));
    return true;
  };
  const take = (node: PhrasingContent): void => {
    if (node.type === 'delimiter') {
      if (node.closes && close(node)) return;
      if (node.closes && node.value === '***' && openers.has('*') && openers.has('**')) {
        for (const value of openers.get('*')! > openers.get('**')! ? ['*', '**'] : ['**', '*']) take({ ...node, value });
        return;
      }
      if (node.opens && styles[node.value]) openers.set(node.value, output.length);
    }
    if (hasContent(node)) lastContent = output.length;
    output.push(node);
  };
  nodes.forEach(take);
  return asText(output);
}

/** ASCII punctuation alone is a glob or an emoticon (`*.*`, `*_*`), not text to format. */
const hasContent = (node: PhrasingContent): boolean =>
  node.type !== 'delimiter' && (node.type !== 'text' || /[^\s!-/:-@[-`{-~]/.test(node.value));

function asText(nodes: readonly PhrasingContent[]): PhrasingContent[] {
  const merged: PhrasingContent[] = [];
  for (const node of nodes) {
    const last = merged.at(-1);
    if (node.type !== 'text' && node.type !== 'delimiter') merged.push(node);
    else if (last?.type === 'text') last.value += node.value;
    else merged.push({ type: 'text', value: node.value });
  }
  return merged;
}

const withoutLinks = (nodes: readonly PhrasingContent[]): PhrasingContent[] =>
  nodes.flatMap((node) =>
    node.type === 'link' ? node.children : 'children' in node ? { ...node, children: withoutLinks(node.children) } : node,
  );

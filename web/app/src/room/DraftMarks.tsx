// Tints the parts of a draft that will be formatted. It lies behind the textarea and repeats its text invisibly.

import type { Nodes } from 'mdast';
import { memo, useLayoutEffect, useRef, type ReactNode, type RefObject } from 'react';
import { parseUncached } from '@hubbub/sdk/markdown';

/** Longer drafts are not parsed at every keystroke. */
const LENGTH_MAX = 2_000;
const MARKED = new Set(['strong', 'emphasis', 'delete', 'spoiler', 'link', 'inlineCode', 'code']);

const marked = (node: Nodes): Nodes[] => (MARKED.has(node.type) ? [node] : 'children' in node ? node.children.flatMap(marked) : []);

function pieces(text: string): ReactNode[] {
  const found: ReactNode[] = [];
  let at = 0;
  for (const { type, position } of marked(parseUncached(text, false))) {
    const [from, to] = [position!.start.offset!, position!.end.offset!];
    found.push(
      text.slice(at, from),
      <mark key={from} data-kind={type}>
        {text.slice(from, to)}
      </mark>,
    );
    at = to;
  }
  return [...found, `${text.slice(at)}\n`];
}

export const DraftMarks = memo(function DraftMarks({
  text,
  field,
}: {
  text: string;
  field: RefObject<HTMLTextAreaElement | null>;
}): ReactNode {
  const layer = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const [from, to] = [field.current, layer.current];
    if (!from || !to) return undefined;
    const follow = (): void => {
      to.scrollTop = from.scrollTop;
    };
    follow();
    from.addEventListener('scroll', follow);
    return () => from.removeEventListener('scroll', follow);
  });
  if (text.length > LENGTH_MAX || !/[*_~|`]|:\/\//.test(text)) return null;
  return (
    <div ref={layer} dir="auto" aria-hidden="true" className="draft-marks px-1 py-1.5 leading-6 pointer-coarse:py-2.5">
      {pieces(text)}
    </div>
  );
});

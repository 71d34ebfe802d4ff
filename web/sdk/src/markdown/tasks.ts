// Recognises task list items: `- [ ] open` and `- [x] done`. Pure.

import type { ListItem } from 'mdast';

/** `children` is the item's content without the marker. */
export function taskOf({ number, children: [first, ...blocks] }: ListItem): { done: boolean; children: ListItem['children'] } | undefined {
  if (number !== undefined || first?.type !== 'paragraph') return undefined;
  const [text, ...rest] = first.children;
  if (text?.type !== 'text') return undefined;
  const marker = /^\[([ x])\] /i.exec(text.value);
  if (!marker) return undefined;
  return {
    done: marker[1] !== ' ',
    children: [{ ...first, children: [{ ...text, value: text.value.slice(marker[0].length) }, ...rest] }, ...blocks],
  };
}

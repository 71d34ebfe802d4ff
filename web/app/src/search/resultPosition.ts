// Keeps the position in a list of results in the history entry, so that Back returns to it.

import type { MouseEvent } from 'react';

/** `rows` is the number of results that were shown. */
export const savedPosition = (): { top?: number; rows?: number } => history.state ?? {};

export function savePosition({ target, currentTarget }: MouseEvent): void {
  const list = (target as Element).closest('ul');
  if (list) history.replaceState({ top: currentTarget.scrollTop, rows: list.childElementCount }, '');
}

/** A ref for the scrolling element. The results arrive later, so it holds the position until the user's first input. */
export function restorePosition(scroller: HTMLDivElement): () => void {
  const { top } = savedPosition();
  const observer = new ResizeObserver(() => scroller.scrollTo({ top }));
  const stop = (): void => observer.disconnect();
  if (top) observer.observe(scroller.firstElementChild!);
  for (const type of ['wheel', 'pointerdown', 'keydown']) scroller.addEventListener(type, stop, { passive: true });
  return stop;
}

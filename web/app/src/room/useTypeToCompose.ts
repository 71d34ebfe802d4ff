// Sends text that is typed or pasted outside any field to the composer.

import { useEffect } from 'react';

/** Space activates buttons and scrolls, and `?` lists the shortcuts. */
function entersText(event: KeyboardEvent): boolean {
  if (event.metaKey || (event.ctrlKey && !event.getModifierState('AltGraph'))) return event.key === 'v';
  return /^([^ ?]|Dead|Process)$/u.test(event.key);
}

function isUncovered(field: HTMLElement): boolean {
  const panel = document.querySelector('main aside');
  return !panel || panel.contains(field) || getComputedStyle(panel).position === 'static';
}

/** Moving the focus during `keydown` makes the browser insert the character there. */
function focusComposer(event: KeyboardEvent): void {
  const target = event.target as Element;
  if (event.defaultPrevented || !entersText(event)) return;
  if (target.closest('input:not([type=checkbox]), textarea, select, [contenteditable]')) return;
  if (document.querySelector('dialog[open], :popover-open, [role=menu]')) return;
  const fields = [...document.querySelectorAll<HTMLElement>('.composer-text')].filter(isUncovered);
  const origin = target === document.body ? (getSelection()?.anchorNode ?? null) : target;
  (fields.find((field) => field.closest('aside')?.contains(origin)) ?? fields[0])?.focus();
}

export function useTypeToCompose(): void {
  useEffect(() => {
    addEventListener('keydown', focusComposer);
    return () => removeEventListener('keydown', focusComposer);
  }, []);
}

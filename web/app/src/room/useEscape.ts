// The room's one Escape handler. Dialogs, popovers and suggestions take the key before it.

import { useEffect, type RefObject } from 'react';

interface Step {
  run: () => void;
  scope?: RefObject<HTMLElement | null>;
}

const steps = new Set<Step>();

function onKey(event: KeyboardEvent): void {
  if (event.key !== 'Escape' || event.defaultPrevented || event.isComposing) return;
  if (document.querySelector('dialog[open], :popover-open')) return;
  const all = [...steps];
  const step = all.find(({ scope }) => scope?.current?.contains(event.target as Node)) ?? all.find(({ scope }) => !scope);
  step?.run();
}

/** A step with a `scope` applies while the focus is inside that element, and then replaces the step without one. */
export function useEscape(run: (() => void) | null, scope?: Step['scope']): void {
  useEffect(() => {
    if (!run) return undefined;
    const step = { run, scope };
    steps.add(step);
    addEventListener('keydown', onKey);
    return () => {
      steps.delete(step);
      if (steps.size === 0) removeEventListener('keydown', onKey);
    };
  }, [run, scope]);
}

// Moves the focus between the regions of the signed-in page: with F6, and with the link that skips the navigation.

import { useEffect, type ReactNode } from 'react';
import { say } from '../words';

const REGIONS = 'nav, main, [role="log"], .composer-text, aside, .call-stage';
const CURRENT = '[aria-current], article[tabindex="0"]';
const FOCUSABLE = 'a[href], button, input, select, textarea, [tabindex="0"]';

/** On a narrow screen a panel covers the rest of `main`. */
function isCovered(region: Element): boolean {
  const panel = document.querySelector('main aside');
  return panel !== null && getComputedStyle(panel).position === 'absolute' && region.closest('main') !== null && !panel.contains(region);
}

/** Focuses the region's current item, or else its first control. Hidden and disabled ones refuse the focus. */
function enter(region: HTMLElement | null): boolean {
  if (!region || isCovered(region)) return false;
  const current = region.localName === 'main' ? [] : region.querySelectorAll<HTMLElement>(CURRENT);
  return [...current, region, ...region.querySelectorAll<HTMLElement>(FOCUSABLE)].some((element) => {
    element.focus({ preventScroll: region.matches('[role="log"]') });
    return document.activeElement === element;
  });
}

function onKeyDown(event: KeyboardEvent): void {
  if (event.key !== 'F6' || event.altKey || document.querySelector('dialog[open]')) return;
  event.preventDefault();
  const from = document.activeElement ?? document.body;
  const regions = [...document.querySelectorAll<HTMLElement>(REGIONS)];
  const at = regions.findLastIndex((region) => region === from || region.compareDocumentPosition(from) & Node.DOCUMENT_POSITION_FOLLOWING);
  const others = [...regions.slice(at + 1), ...regions.slice(0, Math.max(at, 0))];
  (event.shiftKey ? others.reverse() : others).some((region) => enter(region) && document.activeElement !== from);
}

function skip(): void {
  ['[role="log"]', 'main', 'main aside'].some((selector) => enter(document.querySelector(selector)));
}

/** Must be the first control of the page. It is visible only while it has the focus. */
export function SkipLink(): ReactNode {
  useEffect(() => {
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, []);
  return (
    <button
      type="button"
      className="btn btn-accent fixed start-2 top-2 z-50 not-focus:pointer-events-none not-focus:opacity-0 max-md:hidden"
      onClick={skip}
    >
      {say('skip')}
    </button>
  );
}

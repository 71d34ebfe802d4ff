// Keeps its children visible and usable while a modal dialog is open, which makes everything outside it inert.

import { useSyncExternalStore, type ReactNode } from 'react';
import { createPortal } from 'react-dom';

function watchDialogs(onChange: () => void): () => void {
  const observer = new MutationObserver(onChange);
  observer.observe(document.body, { subtree: true, childList: true, attributeFilter: ['open'] });
  return () => observer.disconnect();
}

const topDialog = (): Element | undefined => [...document.querySelectorAll('dialog:modal')].at(-1);

/** The children must have a fixed position. They are mounted again when a dialog opens or closes. */
export function AboveDialogs({ children }: { children: ReactNode }): ReactNode {
  const dialog = useSyncExternalStore(watchDialogs, topDialog);
  return dialog ? createPortal(children, dialog) : children;
}

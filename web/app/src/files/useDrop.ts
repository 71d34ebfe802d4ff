// Accepts files that are dropped or pasted anywhere in the conversation or thread around an element.

import { acceptFiles } from '@hubbub/sdk/browser';
import { useEffect, useEffectEvent, type RefObject } from 'react';
import { t } from '../words/features/unsent';

// Outside a conversation, the browser would replace the page with the file.
for (const type of ['dragover', 'drop'] as const) {
  window.addEventListener(type, (event) => {
    if (event.dataTransfer?.types.includes('Files') && (event.target as HTMLInputElement).type !== 'file') event.preventDefault();
  });
}

export function useDrop(inside: RefObject<HTMLElement | null>, onFiles: (files: File[]) => void): void {
  const accept = useEffectEvent(onFiles);
  useEffect(() => {
    const area = inside.current?.closest<HTMLElement>('section, aside');
    return area ? acceptFiles(area, (files) => accept(files), t('upload.drop')) : undefined;
  }, [inside]);
}

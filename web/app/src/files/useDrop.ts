// Accepts files that are dropped or pasted anywhere in the conversation or thread around an element.

import { useEffect, useEffectEvent, type RefObject } from 'react';
import { say } from '../words';

export function useDrop(inside: RefObject<HTMLElement | null>, onFiles: (files: File[]) => void): void {
  const accept = useEffectEvent(onFiles);
  useEffect(() => {
    const area = inside.current?.closest<HTMLElement>('section, aside');
    if (!area) return undefined;
    const contains = (target: EventTarget | null): boolean => target instanceof Node && area.contains(target);
    const onDrag = (event: DragEvent): void => {
      if (!event.dataTransfer?.types.includes('Files') || (event.target instanceof HTMLInputElement && event.target.type === 'file'))
        return;
      // Also outside the area, where the browser would replace the page with the file.
      event.preventDefault();
      const isOver = event.type !== 'drop' && contains(event.type === 'dragleave' ? event.relatedTarget : event.target);
      if (isOver) area.setAttribute('data-drop', say('upload.drop'));
      else area.removeAttribute('data-drop');
      if (event.type === 'drop' && contains(event.target)) accept([...event.dataTransfer.files]);
    };
    const onPaste = (event: ClipboardEvent): void => {
      const data = event.clipboardData;
      // Office programs add a picture of the copied text.
      if (!data?.files.length || /<(table|p)\b/i.test(data.getData('text/html'))) return;
      event.preventDefault();
      accept([...data.files]);
    };
    const listening = new AbortController();
    for (const type of ['dragover', 'dragleave', 'drop'] as const) addEventListener(type, onDrag, { signal: listening.signal });
    area.addEventListener('paste', onPaste, { signal: listening.signal });
    return (): void => listening.abort();
  }, [inside]);
}

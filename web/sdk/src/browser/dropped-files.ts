// Which drops and pastes attach files.

/** Passes on the files that are dropped or pasted in `area`, whose `data-drop` is `hint` during a drag. Returns a function that stops it. */
export function acceptFiles(area: HTMLElement, onFiles: (files: File[]) => void, hint: string = ''): () => void {
  const onDrag = (event: DragEvent): void => {
    if (!event.dataTransfer?.types.includes('Files') || (event.target as HTMLInputElement).type === 'file') return;
    event.preventDefault();
    if (event.type === 'dragover') area.setAttribute('data-drop', hint);
    else if (!area.contains(event.relatedTarget as Node | null)) area.removeAttribute('data-drop');
    if (event.type === 'drop') onFiles(Array.from(event.dataTransfer.files));
  };
  const onPaste = (event: ClipboardEvent): void => {
    const data = event.clipboardData;
    // Office programs add a picture of the copied text.
    if (!data?.files.length || /<(table|p)\b/i.test(data.getData('text/html'))) return;
    event.preventDefault();
    onFiles(Array.from(data.files));
  };
  const listening = new AbortController();
  for (const type of ['dragover', 'dragleave', 'drop'] as const) area.addEventListener(type, onDrag, { signal: listening.signal });
  area.addEventListener('paste', onPaste, { signal: listening.signal });
  return () => listening.abort();
}

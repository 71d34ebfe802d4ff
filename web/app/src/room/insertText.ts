// Inserts a suggestion, an emoji, formatting or pasted text at the caret. Setting the field's value would end the browser's undo history.

/** Replaces the selection, or the given range, as if the user had typed `text`. Returns false if the browser refuses. */
export function insertText(
  field: HTMLTextAreaElement,
  text: string,
  from: number = field.selectionStart,
  to: number = field.selectionEnd,
): boolean {
  field.focus();
  field.setSelectionRange(from, to);
  return text ? document.execCommand('insertText', false, text) : from === to || document.execCommand('delete');
}

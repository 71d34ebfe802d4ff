// Which key sends a message.

/** Safari ends a composition before it reports the Enter key that confirms it, with this code. */
const IME_KEY_CODE = 229;

/** False on a touch screen, whose keyboard has no Shift+Enter for a new line. */
export const enterSendsByDefault = (): boolean => !globalThis.matchMedia?.('(pointer: coarse)').matches;

/** Ctrl+Enter and Command+Enter send even if Enter alone does not. */
export function isSendKey(event: KeyboardEvent, enterSends: boolean = enterSendsByDefault()): boolean {
  if (event.key !== 'Enter' || event.isComposing || event.keyCode === IME_KEY_CODE) return false;
  return !event.shiftKey && !event.altKey && (enterSends || event.ctrlKey || event.metaKey);
}

// Decides whether the user can see something. Read markers and attention both follow from it.

/** No event reports that a style hides an element, or that another one covers it. */
const CHECK_MS = 500;
const END_INSET_PX = 16;

/** Whether the page is visible and has the focus. */
export const isPageSeen = (): boolean => !document.hidden && document.hasFocus();

/** Whether the page is seen, and the lower end of `list` is in the window and is neither hidden, clipped nor covered. */
export function isSeen(list: Element | null): boolean {
  if (!list?.isConnected || !isPageSeen() || list.checkVisibility?.({ checkOpacity: true }) === false) return false;
  const { left, width, bottom } = list.getBoundingClientRect();
  const root = list.getRootNode() as Document | ShadowRoot;
  return [0.2, 0.5, 0.8].some((share) => list.contains(root.elementFromPoint?.(left + width * share, bottom - END_INSET_PX) ?? null));
}

/** Calls `check` whenever the result of `isSeen` may have changed. Returns a function that stops it. */
export function watchSeen(check: () => void): () => void {
  const stop = new AbortController();
  for (const type of ['focus', 'blur', 'visibilitychange']) addEventListener(type, check, { signal: stop.signal });
  const timer = setInterval(check, CHECK_MS);
  return () => {
    stop.abort();
    clearInterval(timer);
  };
}

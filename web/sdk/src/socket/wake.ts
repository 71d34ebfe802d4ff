// The browser events after which a socket may be dead, or a server reachable again.

/** Calls `listener` when the network changes or the page returns to the screen. Outside a page it does nothing. Returns a function that stops. */
export function onWake(listener: () => void): () => void {
  const page = globalThis.document as Document | undefined;
  const onVisible = (): unknown => page!.hidden || listener();
  const listen = (method: 'addEventListener' | 'removeEventListener'): void => {
    for (const name of ['online', 'offline', 'focus', 'pageshow']) globalThis[method]?.(name, listener);
    page?.[method]?.('visibilitychange', onVisible);
  };
  listen('addEventListener');
  return () => listen('removeEventListener');
}

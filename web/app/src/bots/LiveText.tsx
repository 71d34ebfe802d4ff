// The scrolling body of a card whose text is still growing.

import { useLayoutEffect, useRef, type ReactNode } from 'react';

interface LiveTextProps {
  text: string;
  /** Keeps the end in view unless the user has scrolled up. Otherwise the text is read, and announced, from its start. */
  follows: boolean;
  isBusy: boolean;
  children: ReactNode;
}

export function LiveText({ text, follows, isBusy, children }: LiveTextProps): ReactNode {
  const body = useRef<HTMLDivElement>(null);
  const lastHeight = useRef(0);
  useLayoutEffect(() => {
    const element = body.current!;
    if (follows && element.scrollTop + element.clientHeight >= lastHeight.current - 8) element.scrollTop = element.scrollHeight;
    lastHeight.current = element.scrollHeight;
  }, [text, follows]);
  return (
    <div
      ref={body}
      tabIndex={0}
      aria-live={follows ? undefined : 'polite'}
      aria-busy={isBusy}
      className="overflow-y-auto px-3 pb-2"
      style={{ maxHeight: '28dvh' }}
    >
      {children}
    </div>
  );
}

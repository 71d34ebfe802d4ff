// One line when the connection is away for more than three seconds, or a new version waits. On a wide page it lies over the rest, so nothing moves.

import { useEffect, useState, type ReactNode } from 'react';
import { useApp } from '../model/state';
import { applyUpdate } from '../model/update';
import { slot } from '../shell/registry';
import { say } from '../words';

const PATIENCE_MS = 3_000;

export function Banner() {
  const since = useApp((state) => state.awaySince);
  const why = useApp((state) => state.why);
  const update = useApp((state) => state.updateReady);
  const [late, setLate] = useState(false);
  useEffect(() => {
    if (!since) return setLate(false);
    const timer = setTimeout(() => setLate(true), Math.max(0, PATIENCE_MS - (Date.now() - since)));
    return () => clearTimeout(timer);
  }, [since]);
  if (why) return <Over><p role="alert" className={`${PILL} border-loud/40 text-loud`}>{say(`banner.${why}`)}</p></Over>;
  if (late && since) {
    return (
      <Over>
        <p role="status" data-banner="away" className={PILL}>
          <span className="pulse size-2 shrink-0 rounded-full bg-idle" />
          <b className="shrink-0 font-semibold">{say(navigator.onLine ? 'banner.connecting' : 'banner.offline')}</b>
          <span className="min-w-0 text-ink-2">{slot('offlineNote', {})}</span>
        </p>
      </Over>
    );
  }
  if (update) {
    return (
      <Over>
        <p role="status" className={PILL}>
          {say('banner.update')}
          <button type="button" className="pointer-events-auto -my-1 min-h-8 rounded font-semibold text-accent-text hover:underline pointer-coarse:min-h-11" onClick={() => void applyUpdate()}>{say('banner.renew')}</button>
        </p>
      </Over>
    );
  }
  return null;
}

const PILL = 'flex items-center justify-center gap-2 border-b border-line bg-raised px-4 py-2 text-sm max-lg:flex-1 lg:max-w-xl lg:rounded-full lg:border lg:shadow-float';

/** Below the headers, above everything else; the mouse goes through it. A narrow page has no free space there, so it gets a row of its own. */
function Over({ children }: { children: ReactNode }) {
  return <div className="pointer-events-none flex shrink-0 justify-center lg:fixed lg:inset-x-0 lg:top-16 lg:z-40 lg:px-4">{children}</div>;
}

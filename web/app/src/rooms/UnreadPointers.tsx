// Small buttons over the edges of the sidebar's list, which lead to the unread rows that are out of view.

import { useEffect, useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { t } from '../words/features/alerts';
import { outOfView, type RowList } from './outOfView';

type Pointers = ReturnType<typeof outOfView>;

/** Positions are relative to the scroller's content, so that they stay the same while it scrolls. */
function measure(scroller: HTMLElement): Pointers {
  const { scrollTop, clientHeight } = scroller;
  const lists = [...scroller.querySelectorAll<HTMLElement>('[data-rows]')].map(({ offsetTop, offsetHeight, dataset }): RowList => ({
    top: offsetTop,
    height: offsetHeight,
    marks: dataset.rows ?? '',
  }));
  return outOfView(lists, { top: scrollTop, bottom: scrollTop + clientHeight });
}

function usePointers(scroller: HTMLElement): Pointers | undefined {
  const [pointers, setPointers] = useState<Pointers>();
  useEffect(() => {
    let frame = 0;
    const update = (): void => {
      const next = measure(scroller);
      frame = 0;
      setPointers((previous) => (JSON.stringify(previous) === JSON.stringify(next) ? previous : next));
    };
    const schedule = (): void => {
      frame ||= requestAnimationFrame(update);
    };
    const sizes = new ResizeObserver(schedule);
    const changes = new MutationObserver(schedule);
    sizes.observe(scroller);
    changes.observe(scroller, { subtree: true, childList: true, attributeFilter: ['data-rows'] });
    scroller.addEventListener('scroll', schedule);
    return () => {
      cancelAnimationFrame(frame);
      sizes.disconnect();
      changes.disconnect();
      scroller.removeEventListener('scroll', schedule);
    };
  }, [scroller]);
  return pointers;
}

/** `scroller` must be positioned, and fill the positioned element that contains these buttons. */
export default function UnreadPointers({ scroller }: { scroller: HTMLElement }): ReactNode {
  const pointers = usePointers(scroller);
  return (['above', 'below'] as const).map((side) => {
    const pointer = pointers?.[side];
    if (!pointer) return null;
    const { count, hasMention, target } = pointer;
    return (
      <button
        key={side}
        type="button"
        aria-label={t(`unread.${side}`, { count })}
        data-pointer={hasMention ? 'mention' : 'unread'}
        className={`absolute left-1/2 flex min-h-8 -translate-x-1/2 items-center pointer-coarse:min-h-11 ${side === 'above' ? 'top-0' : 'bottom-0'}`}
        onClick={() => scroller.scrollTo({ top: target - scroller.clientHeight / 2 })}
      >
        <span
          className={`flex items-center gap-1 rounded-full py-1 ps-3 pe-2 text-xs font-semibold whitespace-nowrap shadow-float ${hasMention ? 'bg-loud text-loud-ink' : 'bg-accent text-accent-ink'}`}
        >
          {t('unread', { count })}
          <Icon name={side === 'above' ? 'up' : 'down'} size={14} />
        </span>
      </button>
    );
  });
}

// A card with a streaming answer or a private summary.

import type { AssistantAnswer } from '@hubbub/sdk';
import { useLayoutEffect, useRef, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { personName } from '../model/names';
import { useApp } from '../model/state';
import { say } from '../words';
import { t } from '../words/features/assistant';
import { AnswerText } from './PostedAnswer';

/** `onStop` also dismisses a finished summary. */
export function LiveAnswer({ answer, onStop }: { answer: AssistantAnswer; onStop: (() => void) | null }): ReactNode {
  const { summary, text, outcome } = answer;
  const asker = useApp((state) => personName(state.people, answer.asker));
  const title = summary ? t(`summary.${summary.scope}`) : t('answering', { name: asker });
  const body = useRef<HTMLDivElement>(null);
  const lastHeight = useRef(0);
  // An answer follows its end unless the user has scrolled up. A summary is read from its start.
  useLayoutEffect(() => {
    const element = body.current!;
    if (!summary && element.scrollTop + element.clientHeight >= lastHeight.current - 8) element.scrollTop = element.scrollHeight;
    lastHeight.current = element.scrollHeight;
  }, [text, summary]);

  return (
    <section aria-label={title} className="rounded-xl border border-line bg-panel">
      <header className="flex min-h-11 items-center gap-2 py-1 ps-3 pe-1">
        <div role="status" className="min-w-0 flex-1">
          <p className="text-sm font-semibold wrap-anywhere">{title}</p>
          {summary && (
            <p className="text-xs text-ink-2">{t(summary.partial ? 'coveragePartial' : 'coverage', { messages: summary.messages })}</p>
          )}
        </div>
        {onStop && (
          <button type="button" className={outcome ? 'icon-btn' : 'btn btn-quiet'} aria-label={outcome && say('close')} onClick={onStop}>
            {outcome ? <Icon name="close" size={18} /> : t('stop')}
          </button>
        )}
      </header>
      <div
        ref={body}
        tabIndex={0}
        aria-live={summary && 'polite'}
        aria-busy={!outcome}
        className="overflow-y-auto px-3 pb-2"
        style={{ maxHeight: '28dvh' }}
      >
        {text || outcome ? <AnswerText text={text} outcome={outcome} /> : <p className="text-sm text-ink-2">{t('waiting')}</p>}
      </div>
    </section>
  );
}

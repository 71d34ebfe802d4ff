// A card with a streaming answer or a private summary.

import type { AssistantAnswer } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { LiveText } from '../bots/LiveText';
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
      <LiveText text={text} follows={!summary} isBusy={!outcome}>
        {text || outcome ? <AnswerText text={text} outcome={outcome} /> : <p className="text-sm text-ink-2">{t('waiting')}</p>}
      </LiveText>
    </section>
  );
}

// A message of the assistant, with its outcome in the user's language and links to its sources.

import { postedAnswerOf, type AssistantOutcome } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Text } from '../markdown/Text';
import type { MessagePartProps } from '../room/extensions';
import { Quote } from '../room/Quote';
import { t } from '../words/features/assistant';

export default function PostedAnswer({ event, text }: MessagePartProps): ReactNode {
  const answer = postedAnswerOf(event);
  if (!answer || !(answer.outcome === 'complete' || `outcome.${answer.outcome}` in t.catalogues.en)) return <AnswerText text={text} />;
  return (
    <>
      <AnswerText text={answer.text} outcome={answer.outcome} />
      {answer.sources.length > 0 && (
        <div role="group" aria-label={t('sources')} className="mt-1">
          <p className="text-xs font-medium text-ink-2">{t('sources')}</p>
          {answer.sources.map((seq, index) => (
            <div key={seq} className="flex items-center gap-2">
              <span className="text-xs text-ink-2 tabular-nums">[{index + 1}]</span>
              <div className="min-w-0 flex-1">
                <Quote room={event.room} seq={seq} from={event.seq} />
              </div>
            </div>
          ))}
        </div>
      )}
    </>
  );
}

export function AnswerText({ text, outcome }: { text: string; outcome?: AssistantOutcome | undefined }): ReactNode {
  return (
    <>
      {text && <Text text={text} imported={false} me="" />}
      {outcome && outcome !== 'complete' && <p className="text-sm text-ink-2 italic">{t(`outcome.${outcome}`)}</p>}
    </>
  );
}

// The notice that the assistant is on, its answer in progress, and the user's private summary.

import { AnswerWatcher, ASSISTANT_USER, AssistantApi, type AssistantAnswer } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { useApi } from '../model/api';
import { useApp } from '../model/state';
import { useEngine, useFreshProfile } from '../model/use';
import { toastError } from '../rooms/useBusy';
import { t } from '../words/features/assistant';
import type { DockProps } from './Dock';
import { LiveAnswer } from './LiveAnswer';
import type { Settings } from './useAssistant';

export default function ActiveDock({ room, thread, settings }: DockProps & { settings: Settings }): ReactNode {
  const { client } = useEngine();
  const api = useApi(AssistantApi);
  const me = useApp((state) => state.me);
  const isDirect = useApp((state) => state.rooms[room]?.state.kind === 'direct');
  const name = useFreshProfile(ASSISTANT_USER)?.name ?? 'assistant';
  const [answers, setAnswers] = useState<AssistantAnswer[]>([]);
  const [dismissed, setDismissed] = useState('');
  useEffect(() => {
    const watcher = new AnswerWatcher(client, room, setAnswers);
    return (): void => watcher.close();
  }, [client, room]);

  const stop = ({ id, outcome }: AssistantAnswer): void => {
    if (outcome) setDismissed(id);
    api.stop(room, id).catch(toastError);
  };
  const shown = answers.filter((answer) => answer.thread === thread && answer.id !== dismissed);
  return (
    <div className="shrink-0 space-y-2 px-3 pt-1 md:px-5">
      {shown.map((answer) => (
        <LiveAnswer key={answer.id} answer={answer} onStop={answer.asker === me || settings.can_manage ? (): void => stop(answer) : null} />
      ))}
      {thread === undefined && (
        <p role="note" className="px-2 text-xs wrap-anywhere text-ink-2">
          {isDirect
            ? t('noticeDirect', { model: settings.model })
            : t('notice', { mention: `\u2066@${name}\u2069`, model: settings.model })}
        </p>
      )}
    </div>
  );
}

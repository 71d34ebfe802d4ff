// What a bot's message has besides text: its buttons, and a note if its stream was interrupted.

import { RequestError, SYSTEM_USER } from '@hubbub/sdk';
import { buttonsOf, clickButton, type Button } from '@hubbub/sdk/bots';
import { useState, type ReactNode } from 'react';
import { useMay } from '../model/moderation';
import { toast } from '../model/state';
import { useEngine, useIsBot, useIsDisabled } from '../model/use';
import type { MessagePartProps } from '../room/extensions';
import { toastError } from '../rooms/useBusy';
import { t } from '../words/features/bots';

export default function BotMessage({ event, message }: MessagePartProps): ReactNode {
  const { client } = useEngine();
  const isBot = useIsBot(event.user);
  const isDisabled = useIsDisabled(event.user);
  const may = useMay(event.room);
  const [isBusy, setBusy] = useState(false);
  if (!isBot && event.user !== SYSTEM_USER) return null;

  const click = ({ id, label }: Button): void => {
    if (isBusy) return;
    setBusy(true);
    clickButton(client, event.room, event.seq, id)
      .then(() => toast(t('sent', { label })))
      .catch((error: unknown) => (error instanceof RequestError && error.code === 'not_found' ? toast(t('gone')) : toastError(error)))
      .finally(() => setBusy(false));
  };
  const buttons = buttonsOf(message.custom);
  const stream = message.custom?.['hubbub:stream'] as { outcome?: unknown } | null | undefined;
  return (
    <>
      {stream?.outcome === 'interrupted' && <p className="text-sm text-ink-2 italic">{t('interrupted')}</p>}
      {buttons.length > 0 && (
        <div role="group" aria-label={t('buttons')} aria-busy={isBusy} className="my-1 flex flex-wrap gap-2">
          {buttons.map((button, index) => (
            <button
              key={index}
              type="button"
              disabled={button.disabled === true || isDisabled || !may('click_button')}
              className={`btn max-w-full ${classOf(button)}`}
              onClick={() => click(button)}
            >
              <bdi className="truncate">{button.label}</bdi>
            </button>
          ))}
        </div>
      )}
    </>
  );
}

function classOf({ style }: Button): string {
  if (style === 'primary') return 'btn-accent';
  return style === 'danger' ? 'btn-danger' : 'btn-quiet';
}

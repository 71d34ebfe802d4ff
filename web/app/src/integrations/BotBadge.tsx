// Marks the messages of bot accounts.

import type { UserId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { useIsBot } from '../model/use';
import { t } from '../words/features/commands';

export function BotBadge({ user }: { user: UserId }): ReactNode {
  return useIsBot(user) && <span className="shrink-0 rounded bg-pressed px-1 text-xs font-medium text-ink-2">{t('bot')}</span>;
}

// Leads to a direct room's unread thread replies. They count in the room's badge, but its timeline does not show them.

import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { threadKey, useThreads } from '../model/threads';
import { openThread, usePanel } from '../room/usePanel';
import { t } from '../words/features/search';

export function NewReplies({ room }: { room: string }): ReactNode {
  const open = usePanel().root;
  const unread = Object.entries(useThreads((state) => state.unread)).filter(
    ([key]) => key.startsWith(`${room}/`) && key !== threadKey(room, open ?? 0),
  );
  const [key, count] = unread[0] ?? [];
  if (!key || !count) return null;
  return (
    <button
      type="button"
      className="flex min-h-9 shrink-0 items-center gap-2 border-t border-line bg-accent-soft px-5 text-sm text-accent-text pointer-coarse:min-h-11"
      onClick={() => openThread(Number(key.slice(room.length + 1)))}
    >
      <Icon name="chat" size={16} />
      <span className="min-w-0 flex-1 truncate text-start">{t('newReplies', { count })}</span>
      <b className="font-semibold">{t('viewThread')}</b>
    </button>
  );
}

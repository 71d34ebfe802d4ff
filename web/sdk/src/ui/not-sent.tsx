// Reports the refused messages of the conversations that are not open, one at a time.

import type { ReactNode } from 'react';
import { fallbackText } from '../fallback-text';
import { plain } from '../markdown/parse';
import { useClient } from '../react/provider';
import { useUnsent } from '../react/unsent';
import type { RoomId } from '../types';
import { Choice } from './choice';
import { useSettings } from './root';

export function NotSent({ open, onOpen }: { open?: RoomId; onOpen: (room: RoomId) => void }): ReactNode {
  const { outbox } = useClient();
  const { labels } = useSettings();
  const failed = useUnsent().filter(({ room, state }) => state === 'failed' && room !== open);
  const [first] = failed;
  if (!first || !('post' in first.act)) return null;
  const { text, attachments = [] } = first.act.post;
  return (
    <div className="hubbub-notice hubbub-unsent">
      <span role="alert" className="hubbub-error">
        {labels.unsent(failed.length)}
      </span>
      <bdi>{plain(text, () => labels.someone) || fallbackText(first.uploads ?? attachments)}</bdi>
      <Choice label={labels.open} onClick={() => onOpen(first.room)} />
      <Choice label={labels.discard} onClick={() => void outbox.withdraw(first.cmid)} />
    </div>
  );
}

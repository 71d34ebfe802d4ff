// The details dialog of a conversation.

import type { ReactNode } from 'react';
import { useIsOpen } from '../audience/useAccess';
import { Dialog } from '../components/Dialog';
import { EnableEncryption } from '../e2ee/EnableEncryption';
import { roomName } from '../model/names';
import { useApp } from '../model/state';
import { t } from '../words/features/room-settings';
import { ProfileLine } from './memberActions';
import { RoomSettings } from './RoomSettings';

export function AboutRoom({ room, onClose, onInvite }: { room: string; onClose: () => void; onInvite: () => void }): ReactNode {
  const known = useApp((state) => state.rooms[room]?.state);
  const title = useApp((state) => (state.rooms[room] ? roomName(state.rooms[room], state.people, state.members[room], state.me) : ''));
  const open = useIsOpen(room);
  if (!known) return null;
  return (
    <Dialog
      title={known.kind === 'channel' ? `#${title}` : title}
      hint={
        known.kind === 'channel' && (known.settings.public || !open)
          ? t(known.settings.public ? 'about.public' : 'about.private')
          : undefined
      }
      onClose={onClose}
    >
      {known.peer && (
        <p className="mb-3 wrap-anywhere">
          <ProfileLine user={known.peer} />
        </p>
      )}
      <RoomSettings room={known} onDone={onClose} onAddPeople={onInvite} />
      <EnableEncryption room={known} onDone={onClose} />
    </Dialog>
  );
}

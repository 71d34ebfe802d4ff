// Adding existing users to a channel, group or workspace.

import type { Profile, RoomId } from '@hubbub/sdk';
import { useState, type FormEvent, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ErrorText } from '../components/Form';
import { Icon } from '../components/Icon';
import { roomName } from '../model/names';
import { canAddMembers } from '../model/permissions';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { t } from '../words/features/room-settings';
import { codeOf } from '../words/errors';
import { PeoplePicker } from './PeoplePicker';
import { useBusy } from './useBusy';

export function AddPeople({
  room,
  onClose,
  onInviteLink,
}: {
  room: RoomId;
  onClose: () => void;
  onInviteLink: (workspace: RoomId) => void;
}): ReactNode {
  const engine = useEngine();
  const known = useApp((state) => state.rooms[room]?.state);
  const workspace = useApp((state) => (known?.kind === 'workspace' ? known : state.rooms[known?.settings.workspace ?? '']?.state));
  const name = useApp((state) => (state.rooms[room] ? roomName(state.rooms[room], state.people) : ''));
  const [chosen, setChosen] = useState<Profile[]>([]);
  const { busy, error, run } = useBusy();
  useLoad(room, () => engine.members.load(room));
  if (!known) return null;

  const add = async (person: Profile): Promise<void> => {
    const invite = { invite: { user: person.id } };
    try {
      await engine.client.now(room, invite);
    } catch (failure) {
      // A channel answers `not_found` for a user outside its workspace.
      if (known.kind !== 'channel' || !workspace || codeOf(failure) !== 'not_found') throw failure;
      if (!canAddMembers(workspace)) throw new Error(t('invite.outsider', { name: person.display || person.name }), { cause: failure });
      await engine.client.now(workspace.room, invite);
      await engine.client.now(room, invite);
    }
    setChosen((before) => before.filter(({ id }) => id !== person.id));
  };
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    void run(async () => {
      for (const person of chosen) await add(person);
      onClose();
    });
  };
  return (
    <Dialog
      title={t('invite.to', { name: known.kind === 'channel' ? `#${name}` : name })}
      hint={known.kind === 'channel' && canAddMembers(workspace) ? t('invite.alsoWorkspace') : undefined}
      onClose={onClose}
    >
      <form onSubmit={submit} className="space-y-3">
        <PeoplePicker chosen={chosen} onChange={setChosen} outside={room} />
        <ErrorText>{error}</ErrorText>
        <button type="submit" className="btn btn-accent w-full" disabled={busy || chosen.length === 0}>
          {t('invite.add')}
        </button>
        {workspace && canAddMembers(workspace) && (
          <button type="button" className="btn btn-quiet w-full" onClick={() => onInviteLink(workspace.room)}>
            <Icon name="link" size={18} />
            {t('invite.byLink')}
          </button>
        )}
      </form>
    </Dialog>
  );
}

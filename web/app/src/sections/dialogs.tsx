// Creates a section, or moves a room to one.

import { uuidv7, type Client, type RoomId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { Icon } from '../components/Icon';
import { roomLabel } from '../model/names';
import { useSections } from '../model/sections';
import { getApp, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { say } from '../words';
import { t } from '../words/features/sections';
import { add } from './changes';
import { NameForm } from './NameForm';
import { changeSections, moveRoom } from './sync';

function createSection(client: Client, name: string): string {
  const id = uuidv7();
  changeSections(client, add({ id, name, workspace: getApp().workspace ?? undefined, collapsed: false, rooms: [] }));
  return id;
}

export function CreateDialog({ onClose }: { onClose: () => void }): ReactNode {
  const { client } = useEngine();
  const create = (name: string): void => {
    createSection(client, name);
    onClose();
  };
  return (
    <Dialog title={say('section.new')} hint={t('hint')} onClose={onClose}>
      <NameForm label={t('name')} action={t('create')} onName={create} />
    </Dialog>
  );
}

export function MoveDialog({ room, onClose }: { room: RoomId; onClose: () => void }): ReactNode {
  const { client } = useEngine();
  const workspace = useApp((state) => state.workspace ?? undefined);
  const label = useApp((state) => roomLabel(state, room));
  const builtIn = useApp(({ rooms }) => say(rooms[room]?.state.kind === 'channel' ? 'channels' : 'rooms.messages'));
  const sections = useSections((state) => state.sections).filter((each) => each.workspace === workspace);
  const current = sections.find(({ rooms }) => rooms.includes(room))?.id;
  const choose = (id?: string): void => {
    moveRoom(client, room, id);
    onClose();
  };
  return (
    <Dialog title={say('header.section')} hint={label} onClose={onClose}>
      <div className="-mx-2 mb-3">
        {[...sections, { id: undefined, name: builtIn }].map(({ id, name }) => (
          <button key={id ?? ''} type="button" data-first className="menu-item" aria-current={id === current} onClick={() => choose(id)}>
            <Icon name="folder" size={18} />
            <bdi className="truncate">{name}</bdi>
            {id === current && <Icon name="check" size={18} className="ms-auto text-accent-text" />}
          </button>
        ))}
      </div>
      <NameForm label={say('section.new')} action={t('create')} onName={(name) => choose(createSection(client, name))} />
    </Dialog>
  );
}

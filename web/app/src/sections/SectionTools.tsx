// The end of the sidebar: creates sections and moves rooms between them. It also runs their synchronisation.

import { useEffect, useState, type ReactNode } from 'react';
import { createPortal } from 'react-dom';
import { DialogBoundary } from '../components/boundaries';
import { Icon } from '../components/Icon';
import { useSections } from '../model/sections';
import { useEngine } from '../model/use';
import { chunk } from '../shell/lazy';
import { say } from '../words';
import { watchDrags } from './drag';
import { moveRoom, startSync } from './sync';

const dialogs = chunk(() => import('./dialogs'));
const CreateDialog = dialogs.lazy((module) => module.CreateDialog);
const MoveDialog = dialogs.lazy((module) => module.MoveDialog);

const stopMoving = (): void => useSections.setState({ moving: undefined });

export function SectionTools({ list }: { list: HTMLElement | null }): ReactNode {
  const { client } = useEngine();
  const moving = useSections((state) => state.moving);
  const [creating, setCreating] = useState(false);
  useEffect(() => startSync(client), [client]);
  useEffect(() => (list ? watchDrags(list, (room, section) => moveRoom(client, room, section)) : undefined), [client, list]);
  return (
    <>
      <button
        type="button"
        className="mt-2 flex min-h-8 w-full items-center gap-3.5 rounded-lg ps-3 text-xs font-medium text-ink-3 hover:bg-hover pointer-coarse:min-h-11"
        onClick={() => setCreating(true)}
      >
        <Icon name="plus" size={16} />
        {say('section.new')}
      </button>
      {creating && (
        <DialogBoundary onClose={() => setCreating(false)}>
          <CreateDialog onClose={() => setCreating(false)} />
        </DialogBoundary>
      )}
      {/* A phone hides the sidebar while a room is open. */}
      {moving &&
        createPortal(
          <DialogBoundary onClose={stopMoving}>
            <MoveDialog room={moving} onClose={stopMoving} />
          </DialogBoundary>,
          document.body,
        )}
    </>
  );
}

// Above the composer: the streams of bots, and the assistant where it is on.

import type { RoomId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Streams } from '../bots/Streams';
import { optional } from '../shell/lazy';
import { useAssistant } from './useAssistant';

const ActiveDock = optional(() => import('./ActiveDock'));

export interface DockProps {
  room: RoomId;
  /** The root seq, in a thread's panel. */
  thread?: number;
}

export default function Dock(props: DockProps): ReactNode {
  const [settings] = useAssistant(props.room);
  return (
    <>
      <Streams {...props} />
      {settings?.state === 'on' && <ActiveDock key={props.room} {...props} settings={settings} />}
    </>
  );
}

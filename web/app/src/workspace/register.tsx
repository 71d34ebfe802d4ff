// Registers the next steps of a new workspace.

import type { ReactNode } from 'react';
import { useApp } from '../model/state';
import type { Feature, SlotProps } from '../room/extensions';
import { optional } from '../shell/lazy';

const NextSteps = optional(() => import('./NextSteps'));
/** A channel with more messages is in use, or was imported. */
const NEW_MESSAGES_MAX = 5;

function WhileNew({ view: { room }, onOpen }: SlotProps['aboveMessages']): ReactNode {
  const parent = useApp(({ rooms }) => rooms[room.state.settings.workspace ?? '']?.state);
  const isNew = parent?.members === 1 && parent.role === 'owner' && !parent.settings.archived && room.state.ordinal <= NEW_MESSAGES_MAX;
  return isNew && <NextSteps workspace={parent.room} onOpen={onOpen} />;
}

export const workspace: Feature = {
  slots: { aboveMessages: WhileNew },
};

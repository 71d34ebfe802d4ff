// Registers the call button, the stage and the call history.

import type { Feature } from '../room/extensions';
import { optional } from '../shell/lazy';
import { CallBadge, CallButton, RoomCall } from './lazy';

export const calls: Feature = {
  slots: { headerButton: CallButton, roomBadge: CallBadge, aboveMessages: ({ view }) => <RoomCall room={view.room.state.room} /> },
  systemMessage: { when: ({ custom }) => Boolean(custom?.call), Component: optional(() => import('./CallHistory')) },
};

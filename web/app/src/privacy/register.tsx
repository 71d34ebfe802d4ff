// Registers the notice about disappearing messages.

import type { Feature } from '../room/extensions';
import { optional } from '../shell/lazy';

const RetentionNotice = optional(() => import('./RetentionNotice'));

export const privacy: Feature = {
  slots: { aboveMessages: ({ view }) => <RetentionNotice room={view.room.state.room} /> },
};

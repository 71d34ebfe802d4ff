// Registers the notice and the system line of open rooms.

import type { Feature } from '../room/extensions';
import { optional } from '../shell/lazy';

const AudienceNotice = optional(() => import('./AudienceNotice'));
const AccessLine = optional(() => import('./AccessLine'));

export const audience: Feature = {
  slots: { aboveMessages: ({ view }) => <AudienceNotice room={view.room} /> },
  wrappers: {
    accessLine: AccessLine,
  },
};

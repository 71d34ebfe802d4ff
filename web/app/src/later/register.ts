// Registers scheduled send and reminders.

import type { Feature } from '../room/extensions';
import { chunk } from '../shell/lazy';

const parts = chunk(() => import('./parts'));

export const later: Feature = {
  slots: {
    sendOption: parts.optional((module) => module.ScheduleButton),
    composerTray: parts.optional((module) => module.ScheduledNotice),
    'menu.organise': parts.optional((module) => module.RemindMenuItem),
  },
};

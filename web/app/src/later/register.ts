// Registers scheduled send and reminders.

import type { Feature } from '../room/extensions';
import { chunk, menuChunk } from '../shell/lazy';

const composer = chunk(() => import('./composer'));

export const later: Feature = {
  slots: {
    sendOption: composer.optional((module) => module.ScheduleButton),
    composerTray: composer.optional((module) => module.ScheduledTray),
    'menu.organise': menuChunk(() => import('./RemindMenuItem')).optional((module) => module.RemindMenuItem),
  },
};

// Registers the buttons and streamed text of bot messages.

import type { Feature } from '../room/extensions';
import { lazy } from '../shell/lazy';

export const bots: Feature = {
  messagePart: {
    when: ({ custom }) => Boolean(custom?.['hubbub:buttons'] ?? custom?.['hubbub:stream']),
    Component: lazy(() => import('./BotMessage')),
  },
};

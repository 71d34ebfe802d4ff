// Registers forwarding and previews of links to messages.

import { FORWARD_TEXT, isForward } from '@hubbub/sdk';
import type { Feature } from '../room/extensions';
import { menuChunk } from '../shell/lazy';

const parts = menuChunk(() => import('./parts'));

export const sharing: Feature = {
  slots: { 'menu.respond': parts.optional((module) => module.ForwardMenuItem) },
  messagePart: {
    when: (message, text) => isForward(message) || text.includes('/r/'),
    hidesText: (_, text) => text === FORWARD_TEXT,
    Component: parts.optional((module) => module.SharedMessages),
  },
};

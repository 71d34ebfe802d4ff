// Registers link previews.

import { ASSISTANT_USER } from '@hubbub/sdk';
import type { Feature } from '../room/extensions';
import { optional } from '../shell/lazy';

export const previews: Feature = {
  messagePart: {
    when: (message, text, author) => author !== ASSISTANT_USER && !message.origin && /https?:\/\//i.test(text),
    Component: optional(() => import('./LinkPreviews')),
  },
};

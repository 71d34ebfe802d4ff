// Registers the assistant's live and posted answers.

import { ASSISTANT_USER } from '@hubbub/sdk';
import type { Feature } from '../room/extensions';
import { lazy, optional } from '../shell/lazy';

const Dock = optional(() => import('./Dock'));

export const assistant: Feature = {
  slots: { aboveComposer: ({ view }) => <Dock room={view.room.state.room} /> },
  messagePart: {
    when: (_, __, author) => author === ASSISTANT_USER,
    hidesText: () => true,
    Component: lazy(() => import('./PostedAnswer')),
  },
};

// Registers posting limits and the moderation items of the message menu.

import type { Feature } from '../room/extensions';
import { menuChunk } from '../shell/lazy';
import { PostingGate } from './PostingGate';

export const moderation: Feature = {
  slots: { 'menu.moderate': menuChunk(() => import('./MessageMenu')).optional((module) => module.default) },
  wrappers: { composer: PostingGate },
};

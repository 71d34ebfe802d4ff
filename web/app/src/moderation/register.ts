// Registers posting limits, the notice of a ban, and the moderation items of the message menu.

import type { Feature } from '../room/extensions';
import { menuChunk } from '../shell/lazy';
import { BanWatcher } from './BanWatcher';
import { PostingGate } from './PostingGate';

export const moderation: Feature = {
  slots: { abovePage: BanWatcher, 'menu.moderate': menuChunk(() => import('./MessageMenu')).optional((module) => module.default) },
  wrappers: { composer: PostingGate },
};

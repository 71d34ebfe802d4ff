// Registers a room's notification settings and favourite.

import type { Feature } from '../room/extensions';
import { menuChunk } from '../shell/lazy';
import { say } from '../words';
import { FavouriteMenuItem } from './FavouriteMenuItem';
import { RoomNotifications } from './lazy';

export const notify: Feature = {
  slots: {
    'menu.details': menuChunk(() => import('./WhyMenuItem')).optional((module) => module.default),
    'roomMenu.settings': FavouriteMenuItem,
  },
  panel: { name: 'notifications', icon: 'bell', label: () => say('notify.title'), group: 'settings', Component: RoomNotifications },
  markAllRead: async (client) => (await import('./actions')).markActivityRead(client),
};

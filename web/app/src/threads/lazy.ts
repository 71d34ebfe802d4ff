// The parts of threads that appear on every page. If they cannot load, the page works without them.

import { chunk } from '../shell/lazy';

const { optional } = chunk(() => import('./parts'));

export const Shortcuts = optional<object>((parts) => parts.Shortcuts);
export const RoomThreads = optional((parts) => parts.RoomThreads);
export const ThreadLink = optional((parts) => parts.ThreadLink);
export const ReplyMenuItem = optional((parts) => parts.ReplyMenuItem);
export const SaveMenuItem = optional((parts) => parts.SaveMenuItem);

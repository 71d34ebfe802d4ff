// The parts of threads that appear on every page. If they cannot load, the page works without them.

import { chunk, menuChunk } from '../shell/lazy';

const { optional } = chunk(() => import('./parts'));
const menu = menuChunk(() => import('./ThreadMenuItems'));

export const Shortcuts = optional<object>((parts) => parts.Shortcuts);
export const RoomThreads = optional((parts) => parts.RoomThreads);
export const ThreadLink = chunk(() => import('./ThreadLink')).optional((module) => module.ThreadLink);
export const NewReplies = chunk(() => import('./NewReplies')).optional((module) => module.NewReplies);
export const ReplyMenuItem = menu.optional((module) => module.ReplyMenuItem);
export const SaveMenuItem = menu.optional((module) => module.SaveMenuItem);

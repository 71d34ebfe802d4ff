// The parts of threads that appear on every page. If they cannot load, the page works without them.

import { createElement, lazy, useState, type ComponentType } from 'react';

type Parts = typeof import('./parts');
let loaded: Parts | undefined;

/** Once the chunk is there, a part mounts without suspending, so menus and rows do not change size after they appear. */
function optional<Props extends object>(pick: (parts: Parts) => ComponentType<Props>): ComponentType<Props> {
  const deferred: ComponentType<Props> = lazy(async () => ({
    default: await import('./parts').then((parts) => pick((loaded = parts))).catch((): ComponentType<Props> => () => null),
  }));
  return function Part(props: Props) {
    const [component] = useState(() => (loaded ? pick(loaded) : deferred));
    return createElement(component, props);
  };
}

export const Shortcuts = optional((parts) => parts.Shortcuts);
export const RoomThreads = optional((parts) => parts.RoomThreads);
export const ThreadLink = optional((parts) => parts.ThreadLink);
export const ReplyMenuItem = optional((parts) => parts.ReplyMenuItem);
export const SaveMenuItem = optional((parts) => parts.SaveMenuItem);
export const ListPage = optional((parts) => parts.ListPage);

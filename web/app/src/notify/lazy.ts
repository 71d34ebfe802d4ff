// The notification components that first-load code refers to.

import { lazy, type ReactNode } from 'react';

/** A component that appears unasked must not break the page when it cannot load, for example offline. */
const absent = (): { default: () => ReactNode } => ({ default: () => null });

export const Notifications = lazy(() => import('./Notifications').catch(absent));
export const WhyMenuItem = lazy(() => import('./WhyMenuItem').catch(absent));
export const RoomNotifications = lazy(() => import('./RoomNotifications'));
export const Activity = lazy(() => import('./Activity'));

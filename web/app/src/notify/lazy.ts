// The notification components that first-load code refers to.

import { chunk, lazy } from '../shell/lazy';

const alerts = chunk(() => import('./Notifications'));

export const Notifications = alerts.optional<object>((module) => module.Notifications);
export const NotificationOffer = alerts.optional<object>((module) => module.NotificationOffer);
export const RoomNotifications = lazy(() => import('./RoomNotifications'));
export const Activity = lazy(() => import('./Activity'));

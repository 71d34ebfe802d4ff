// The call components that first-load code refers to. The page stays usable if they cannot load.

import { chunk } from '../shell/lazy';

const { optional } = chunk(() => import('./slots'));

export const CallLayer = optional<object>((slots) => slots.CallLayer);
export const CallButton = optional((slots) => slots.CallButton);
export const CallBadge = optional((slots) => slots.CallBadge);
export const RoomCall = optional((slots) => slots.RoomCall);

// Maps our ids to the Matrix form that the library requires. The library consumes id objects, so make one per call.

import { RoomId as MatrixRoomId, UserId as MatrixUserId } from '@matrix-org/matrix-sdk-crypto-wasm';
import type { RoomId, UserId } from '../types';

export const userName = (user: UserId): string => `@${user}:hubbub`;
export const matrixUser = (user: UserId): MatrixUserId => new MatrixUserId(userName(user));
export const matrixRoom = (room: RoomId): MatrixRoomId => new MatrixRoomId(`!${room}:hubbub`);
export const userOf = (id: string): UserId => id.slice(1, id.indexOf(':'));
export const roomOf: (id: string) => RoomId = userOf;

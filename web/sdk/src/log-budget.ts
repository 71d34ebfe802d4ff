// Decides which rooms' logs to evict, so that those that nobody uses stay within one budget.

import type { RoomId } from './types';

export interface LogBudget {
  /** Must be called when a room's log has changed or the room is gone. */
  update(room: RoomId): void;
  /** Evicts logs, least recently changed first, until the rest fits. */
  enforce(): void;
  /** Exempts rooms until the returned function is called. */
  retain(rooms: readonly RoomId[]): () => void;
  isRetained(room: RoomId): boolean;
  /** Exempts a room while it is among the most recently read. */
  onRead(room: RoomId): void;
}

const READ_ROOMS_MAX = 16;

/** `sizeOf` counts the events that `evict` would free. */
export function logBudget(sizeOf: (room: RoomId) => number, evict: (room: RoomId) => void, maxEvents: number = 5_000): LogBudget {
  if (!(maxEvents >= 0)) throw new TypeError('`maxCachedEvents` must be 0 or more');
  /** The rooms that count, least recently changed first. */
  const sizes = new Map<RoomId, number>();
  const read = new Set<RoomId>();
  const holds = new Set([read]);
  let total = 0;

  function update(room: RoomId): void {
    const size = [...holds].some((hold) => hold.has(room)) ? 0 : sizeOf(room);
    total += size - (sizes.get(room) ?? 0);
    sizes.delete(room);
    if (size) sizes.set(room, size);
  }

  function enforce(): void {
    if (total <= maxEvents) return;
    // Finding a map's first key skips all entries deleted before it, so each pass frees a sixteenth more than it must.
    for (const room of sizes.keys()) {
      if (total <= maxEvents - Math.floor(maxEvents / 16)) return;
      evict(room);
      // The application may have deleted the room from `Rooms.all`.
      update(room);
    }
  }

  return {
    update,
    enforce,
    retain(rooms) {
      const hold = new Set(rooms);
      holds.add(hold);
      hold.forEach(update);
      return () => {
        holds.delete(hold);
        hold.forEach(update);
      };
    },
    isRetained: (room) => [...holds].some((hold) => hold !== read && hold.has(room)),
    onRead(room) {
      read.delete(room);
      const [oldest] = read.add(room);
      if (read.size > READ_ROOMS_MAX) read.delete(oldest!);
      [oldest!, room].forEach(update);
    },
  };
}

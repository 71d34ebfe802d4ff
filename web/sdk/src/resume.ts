// Keeps `hello` within the server's frame limit, however many rooms the user is in. Pure.

import { MESSAGE_BYTES_MAX } from './core-limits';
import type { Gap, Hello, Ready, Resume } from './types';

/** The longest prefix of `rooms` that fits. All fields are ASCII, so characters are bytes. */
export function fitHello(hello: Hello, rooms: readonly Resume[]): Resume[] {
  let bytes = JSON.stringify({ hello: { ...hello, resume: [] } }).length;
  const fitting: Resume[] = [];
  for (const room of rooms) {
    bytes += JSON.stringify(room).length + 1;
    if (bytes > MESSAGE_BYTES_MAX) break;
    fitting.push(room);
  }
  return fitting;
}

/** What was missed in rooms that `hello` left out, in the form in which the server reports a gap. */
export function gapsOf(notResumed: readonly Resume[], ready: Ready): Gap[] {
  const known = new Map(notResumed.map(({ room, seq }) => [room, seq]));
  return ready.rooms
    .map(({ room, head }) => ({ room, from: (known.get(room) ?? head) + 1, to: head }))
    .filter(({ from, to }) => from <= to);
}

// Turns what was typed in a message field into the text that is sent.

import type { RoomId } from '@hubbub/sdk';
import { toWire, unresolved, type Pick } from './compose';
import { typedNames } from './directory';
import { isEncrypted } from './encryption';
import type { Engine } from './engine';
import { getApp } from './state';

export interface Draft {
  text: string;
  picks: Pick[];
}

const TEXT_BYTES_MAX = 16 * 1024;
/** How many unknown names are looked up before a message is sent, and how long that may take. */
const LOOKUPS_MAX = 10;
const LOOKUP_MS = 3_000;

export const isTooLong = (text: string): boolean => new TextEncoder().encode(text).length > TEXT_BYTES_MAX;

/** Divides a long text into a file and a message. What was written around a paste stays in the message, if it fits. */
export function splitLongText(text: string, pasted: string): { attached: string; kept: string } {
  const kept = text.replace(pasted, '');
  return isTooLong(kept) ? { attached: text, kept: '' } : { attached: pasted, kept };
}

/** Converts the names that are picked or already loaded. */
export function knownWireText(room: RoomId, { text, picks }: Draft): string {
  const app = getApp();
  const names = /[@#]/.test(text) ? [...picks, ...typedNames(app, app.rooms[room]?.state)] : [];
  return toWire(text, names)
    .replace(/^\s*\n/, '')
    .trimEnd();
}

/** Loads the users that `wire` still names as plain text. Returns null if there is nothing to wait for. It never rejects. */
export function lookUpNames(engine: Engine, room: RoomId, wire: string): Promise<unknown> | null {
  const names = unresolved(wire).slice(0, LOOKUPS_MAX);
  if (names.length === 0 || getApp().connection !== 'open') return null;
  // The text of an encrypted room must not reach the server.
  const lookups = isEncrypted(room)
    ? [engine.members.loadAll(room)]
    : names.flatMap((name) => [engine.people.search(name), engine.members.search(room, name)]);
  return Promise.race([Promise.allSettled(lookups), new Promise((resolve) => setTimeout(resolve, LOOKUP_MS))]);
}

export async function wireText(engine: Engine, room: RoomId, draft: Draft): Promise<string> {
  await lookUpNames(engine, room, knownWireText(room, draft));
  return knownWireText(room, draft);
}

// The messages of the `documents` room service, and the encoding of their values.

import * as Y from 'yjs';
import type { DocumentId, UserId } from '../types';

/** The Yjs id of the character after a position, or null at the end of the text. */
type Position = [client: number, clock: number] | null;

export interface Cursor {
  anchor: Position;
  head: Position;
}
export interface Session {
  user: UserId;
  session: number;
  cursor?: Cursor | null;
  left?: true;
}
export interface Acknowledgement {
  revision: number;
  can_edit: boolean;
}

export interface Synced extends Acknowledgement {
  state_vector: string;
  /** Null if it is too large for the socket. */
  update: string | null;
  editors: Session[];
}

/** Each update is one revision, and the last is `revision`. */
export type Notice = { document: DocumentId } & ({ resync: true } | { revision: number; updates: string[]; editors: Session[] });

export const toBase64 = (bytes: Uint8Array): string => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));

export function fromBase64(text: string): Uint8Array {
  const binary = atob(text);
  const bytes = new Uint8Array(binary.length);
  for (let index = 0; index < bytes.length; index++) bytes[index] = binary.charCodeAt(index);
  return bytes;
}

export function positionAt(text: Y.Text, index: number): Position {
  const { item } = Y.createRelativePositionFromTypeIndex(text, index);
  return item && [item.client, item.clock];
}

/** Undefined while the character has not arrived. */
export function indexOf(text: Y.Text, position: Position): number | undefined {
  if (!position) return text.length;
  return Y.createAbsolutePositionFromRelativePosition(new Y.RelativePosition(null, null, Y.createID(...position)), text.doc!)?.index;
}

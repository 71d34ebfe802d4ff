// The protocol's types, as generated, and the few shapes that only the SDK needs: what is kept in the outbox, what a request takes.

import type { ClientDraft, ClientHistory, ClientPresence, ClientRead, ClientSignal, ClientStateHash, ClientTyping, Cmid, Create, Custom, Delete, Delivered, Edit, EditEncrypted, EnableEncryption, PostEncrypted, AnnounceDevices, Invite, Join, Kick, Leave, Ping, Pin, Post, React, RoomId, Rpc, SetRole, Settings, Unread, Watch } from './generated/types';
import type { EnsureRoom as EnsureAnyRoom } from './generated/types';
import type { BatchMessage as AnyBatchMessage, ServerMessage as AnyServerMessage, SystemMessage as AnySystemMessage } from './generated/types';

export type * from './generated/types';
/** A room that your own id identifies. All other fields apply only when it is created. */
export interface EnsureRoom extends EnsureAnyRoom { external_id: string }
/** The direct room of two `members`. All other fields apply only when it is created. */
export interface EnsureDirectRoom extends Pick<EnsureAnyRoom, 'custom' | 'labels' | 'room_type'> { kind: 'direct'; members: string[] }
/** A change of a message's text, its custom data, or both. */
export interface UpdateMessage { text?: string; custom?: Custom }
/** An edit of a message's text. `UpdateMessage` can change its custom data instead. */
export interface EditMessage { text: string }
/** A message of `postBatch`, which also takes one without `text`. */
export interface BatchMessage extends AnyBatchMessage { text: string }
/** A message to post as a user or bot. `post` also takes one without `text`. */
export interface ServerMessage extends AnyServerMessage { text: string }
/** A message of the system user. `postSystemMessage` also takes one without `text`. */
export interface SystemMessage extends AnySystemMessage { text: string }

/** What makes an ordered request happen once. */
export interface Order { id: number; room: RoomId; cmid: Cmid; after: number; prev?: Cmid }
type Wish<T> = Omit<T, keyof Order>;
/** A message to post: text, and optionally a quoted message, attachments, a thread and custom data. */
export type OutgoingMessage = Wish<Post>;
/** What an ordered request wants done, without its order. */
export type Act =
  | { post: Wish<Post> } | { edit: Wish<Edit> } | { delete: Wish<Delete> } | { react: Wish<React> } | { pin: Wish<Pin> } | { join: Wish<Join> }
  | { leave: Wish<Leave> } | { invite: Wish<Invite> } | { kick: Wish<Kick> } | { role: Wish<SetRole> } | { create: Wish<Create> } | { settings: Wish<Settings> }
  | { enable_encryption: Wish<EnableEncryption> } | { announce_devices: Wish<AnnounceDevices> } | { post_encrypted: Wish<PostEncrypted> } | { edit_encrypted: Wish<EditEncrypted> };

/** Requests outside of a room's order that are answered; the connection adds `id`. */
export interface Requests {
  read: Omit<ClientRead, 'id'>;
  unread: Omit<Unread, 'id'>;
  draft: Omit<ClientDraft, 'id'>;
  presence: Omit<ClientPresence, 'id'>;
  watch: Omit<Watch, 'id'>;
  history: Omit<ClientHistory, 'id'>;
  state_hash: Omit<ClientStateHash, 'id'>;
  rpc: Omit<Rpc, 'id'>;
  ping: Omit<Ping, 'id'>;
}
export type HistoryQuery = Omit<ClientHistory, 'id' | 'room'>;
/** What is said without an answer. */
export interface Remarks { delivered: Delivered; typing: ClientTyping; signal: ClientSignal; show: { rooms: RoomId[] } }

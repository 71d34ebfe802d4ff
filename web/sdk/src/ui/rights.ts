// Which controls a member or a viewer is shown, after docs/reference/permissions.md. Pure. The server enforces the same rules.

import { canModerate } from '../roles';
import type { PostingStatus, RoomAccess, RoomRight, RoomState, UserId, ViewerOptions } from '../types';

/**
 * Something that a user may do. `delete` is for their own messages, `moderate` deletes other users',
 * `click` is for bots' buttons, and `float` for floating reactions.
 */
export type Right = 'post' | 'attach' | 'edit' | 'delete' | 'moderate' | 'react' | 'unreact' | 'click' | 'report' | 'block' | 'float';
export type Rights = Readonly<Partial<Record<Right, boolean>>>;

/** Why a member cannot post. Each is the name of a label. */
export type Restriction = 'archived' | 'banned' | 'timedOut' | 'blocked' | 'encrypted' | 'announcementOnly' | 'readOnly';

export interface Membership {
  /** With the effective role. */
  room: RoomState;
  me: UserId;
  posting?: PostingStatus;
  /** Whether the user has blocked the peer of this direct room. */
  blocked: boolean;
  encrypted: boolean;
}

export function restrictionOf({ room, posting, blocked, encrypted }: Membership): Restriction | undefined {
  if (room.settings.archived) return 'archived';
  if (posting?.sanction) return posting.sanction.kind === 'ban' ? 'banned' : 'timedOut';
  if (blocked) return 'blocked';
  if (encrypted) return 'encrypted';
  if (posting?.limits.announcement_only && !posting.exempt) return 'announcementOnly';
  return posting?.denied?.includes('post') ? 'readOnly' : undefined;
}

export function memberRights(membership: Membership): Rights {
  const { room, me, posting } = membership;
  const restriction = restrictionOf(membership);
  const may = (right: RoomRight): boolean => !posting?.denied?.includes(right);
  const post = !restriction;
  const publish = post || restriction === 'readOnly';
  const respond = publish || restriction === 'announcementOnly';
  const withdraw = restriction !== 'archived';
  const moderate = withdraw && !posting?.sanction && canModerate(room, me);
  return {
    post,
    attach: post && may('upload'),
    edit: publish && may('edit'),
    react: respond && may('react'),
    click: respond && may('click_button'),
    delete: withdraw && may('delete'),
    unreact: withdraw,
    moderate: moderate && may('delete_others'),
    report: true,
    block: true,
  };
}

/** `active`: signed in and subscribed to a room that is not archived. Neither `access` nor `denied` limits a moderator. */
export function viewerRights(
  active: boolean,
  access: RoomAccess | null,
  moderator: boolean,
  { signals, denied }: Partial<ViewerOptions> = {},
): Rights {
  if (!active) return {};
  const may = (right: RoomRight, isOffered: boolean = false): boolean => moderator || (isOffered && !denied?.includes(right));
  const react = may('react', access?.react);
  return {
    post: may('post', access?.post),
    edit: may('edit', access?.post),
    react,
    float: react && signals,
    delete: may('delete', true),
    unreact: true,
    moderate: moderator,
    report: true,
    block: true,
  };
}

export function without(rights: Rights, hidden: readonly Right[] = []): Rights {
  return { ...rights, ...Object.fromEntries(hidden.map((right) => [right, false])) };
}

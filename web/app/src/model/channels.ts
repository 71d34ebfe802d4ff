// Listing a workspace's channels, and validating names before they are sent.

import { LIMITS, type ChannelEntry, type Client, type RoomId, type RoomSettings } from '@hubbub/sdk';
import { say } from '../words';
import { getApp } from './state';
import { allPages } from './useLoad';

export const channelName = (typed: string): string =>
  typed
    .normalize('NFC')
    .replace(/^[#\s]+/, '')
    .trim()
    .toLowerCase()
    .replace(/\s+/g, '-');

/** The server's list can lag behind a change, so the live state of the user's own channels overrides it. */
export function withOwnChannels(workspace: RoomId, listed: readonly ChannelEntry[]): ChannelEntry[] {
  const channels = new Map(listed.map((channel) => [channel.room, { ...channel, joined: false }]));
  for (const {
    state: { room, settings },
  } of Object.values(getApp().rooms)) {
    if (settings.workspace === workspace) channels.set(room, { room, settings, joined: true });
  }
  return [...channels.values()].sort((a, b) => (a.settings.name ?? '').localeCompare(b.settings.name ?? ''));
}

export async function visibleChannels(client: Client, workspace: RoomId): Promise<ChannelEntry[]> {
  const pages = await allPages((cursor) => client.rest.channels(workspace, cursor));
  return withOwnChannels(
    workspace,
    pages.flatMap((page) => page.channels),
  );
}

/** Throws a message for the user if a channel other than `except` has this name. */
export async function checkNameIsFree(client: Client, workspace: RoomId, name: string, except?: RoomId): Promise<void> {
  const channels = await visibleChannels(client, workspace);
  if (channels.some(({ room, settings }) => room !== except && channelName(settings.name ?? '') === name))
    throw new Error(say('channel.duplicate', { name: `#${name}` }));
}

/** Throws a message for the user if the name is missing, or the name or topic is too long. */
export function checkSettings({ name = '', topic = '' }: RoomSettings, nameRequired: boolean = true): void {
  if (nameRequired && !name) throw new Error(say('form.nameRequired'));
  if (Array.from(name).length > LIMITS.NAME_CHARS_MAX) throw new Error(say('sign.displayLong'));
  if (Array.from(topic).length > LIMITS.TOPIC_CHARS_MAX) throw new Error(say('form.topicLong'));
}

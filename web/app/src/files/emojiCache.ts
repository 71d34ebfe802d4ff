// Loads the custom emoji and stickers of the user's workspaces when something first needs them.

import type { CustomEmoji, FilesApi, RoomId } from '@hubbub/sdk';
import { getApp, useApp } from '../model/state';
import { useFiles } from './store';

const FRESH_MS = 300_000;

export class EmojiCache {
  private readonly loadedAt = new Map<RoomId, number>();
  private readonly lists = new Map<RoomId, CustomEmoji[]>();
  private readonly api: FilesApi;

  constructor(api: FilesApi) {
    this.api = api;
    useApp.subscribe((now, before) => {
      if (now.workspace !== before.workspace) this.publish();
    });
  }

  load(): void {
    for (const { state } of Object.values(getApp().rooms)) {
      if (state.kind === 'workspace' && Date.now() - (this.loadedAt.get(state.room) ?? 0) > FRESH_MS) void this.fetch(state.room);
    }
  }

  changed(workspace: RoomId): void {
    if (this.loadedAt.has(workspace)) void this.fetch(workspace);
  }

  clear(): void {
    this.loadedAt.clear();
    this.lists.clear();
    this.publish();
  }

  private async fetch(workspace: RoomId): Promise<void> {
    const started = Date.now();
    this.loadedAt.set(workspace, started);
    const list = await this.api.emoji(workspace).catch(() => null);
    if (this.loadedAt.get(workspace) !== started) return;
    if (list) this.lists.set(workspace, list);
    else this.loadedAt.delete(workspace);
    this.publish();
  }

  private publish(): void {
    const byName = new Map<string, CustomEmoji>();
    for (const emoji of [this.lists.get(getApp().workspace ?? '') ?? [], ...this.lists.values()].flat()) {
      const key = `${emoji.name}/${emoji.pack ?? ''}`;
      if (!byName.has(key)) byName.set(key, emoji);
    }
    useFiles.setState({ emoji: [...byName.values()] });
  }
}

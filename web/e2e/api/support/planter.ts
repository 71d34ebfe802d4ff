// Writes marker words into every kind of stored text, for one removal each.

import { Client, uuidv7, type Act } from '@hubbub/sdk';
import { expect } from 'vitest';
import { FolderClient } from '../../src/folder';
import { png } from '../../src/media';
import type { ModelServer } from '../../src/model-server';
import { until } from '../../src/notified';
import { postFile, untilErased } from '../../src/privacy';
import { Actor, anonymous } from './actor';
import { laterOf, tomorrow } from './later';
import type { Mailbox } from './mailbox';

/** The text fields of events. Each has its own suffix after the marker, so that a scan shows which one is missing or left over. */
export const EVENT_FIELDS = ['text', 'custom', 'attachment', 'edit', 'reason', 'reaction', 'withdrawn', 'answer'];

export interface Markers {
  /** In text that the removal must delete. */
  gone: string;
  /** In text that a "Keeps" cell names, or that does not belong to what is removed. */
  kept: string;
}

export interface Fixture {
  admin: Actor;
  /** Has the scopes `users` and `rooms`. */
  key: Actor;
  model: ModelServer;
  mailbox: Mailbox;
}

export class Planter {
  private constructor(
    private readonly fixture: Fixture,
    readonly author: Actor,
    private readonly client: Client,
  ) {}

  /** Runs `plant` with a new, connected author. The administrator is the other member of the author's rooms. */
  static async run<T>(fixture: Fixture, plant: (planter: Planter) => Promise<T>): Promise<T> {
    const author = await Actor.signUp(fixture.admin.url, 'Author');
    const client = new Client({ base: author.url, getToken: () => author.access });
    client.connection.start();
    await new Promise((resolve) => client.on('ready', resolve));
    return plant(new Planter(fixture, author, client)).finally(() => client.connection.stop());
  }

  /** The name and topic are in both the first event and a later one. */
  async room(kind: 'group' | 'channel' | 'workspace', word: string, settings: object = {}, members = [this.fixture.admin]) {
    const room = await this.author.create(kind, members, { name: `${word}name`, topic: `${word}topic`, ...settings });
    await this.author.ask(`PATCH /rooms/${room}`, { name: `${word}renamed`, topic: `${word}newtopic`, ...settings });
    return room;
  }

  async events(room: string, word: string): Promise<void> {
    const [author, { admin }, messages] = [this.author, this.fixture, `/rooms/${room}/messages`];
    const seq = await author.post(room, `<@${admin.id}> ${word}text`, { custom: { tag: `${word}custom` } });
    await author.ask(`PATCH ${messages}/${seq}`, { text: `${word}edit` });
    await author.post(room, `${word}text`, { thread: { root: seq } });
    await admin.ask(`PUT ${messages}/${seq}/pin`);
    await admin.ask(`PUT /me/saved/${room}/${seq}`);
    await postFile(author.url, author, room, `${word}attachment.txt`, word);
    const [deleted, other] = [await admin.post(room), await admin.post(room)];
    await author.ask(`DELETE ${messages}/${deleted}?reason=${word}reason`);
    await author.ask(`PUT ${messages}/${other}/reactions/${word}reaction`);
    for (const method of ['PUT', 'DELETE']) await author.ask(`${method} ${messages}/${other}/reactions/${word}withdrawn`);
  }

  async report(room: string, word: string): Promise<void> {
    await this.fixture.admin.report(room, await this.author.post(room, `${word}reported`));
  }

  /** Encrypts the group, and reveals a message in a report. */
  async reveal(room: string, word: string): Promise<void> {
    const act = (request: Act) => this.client.connection.ordered({ room, cmid: uuidv7(), after: 0 }, request);
    await act({ enable_encryption: {} });
    const { recipients_at } = await this.author.ask<{ recipients_at: number }>(`GET /keys/rooms/${room}`);
    const { seq } = await act({ post_encrypted: { encrypted: { payload: 'opaque', recipients_at } } });
    await this.fixture.admin.report(room, seq!, { revealed: `${word}revealed` });
  }

  /** Makes the assistant post an answer. */
  async answer(room: string, word: string): Promise<void> {
    await this.author.post(room, `<@${(await this.author.assistant()).id}> ${word}text`);
    (await this.fixture.model.next()).finish(`${word}answer`);
    await until(async () => expect((await this.author.texts(room)).join()).toContain(`${word}answer`));
  }

  async instructions(room: string, word: string): Promise<void> {
    await this.author.ask(`PATCH /rooms/${room}/assistant`, { enabled: true, instructions: `${word}instructions` });
  }

  /** What a room stores besides events. */
  async belongings(room: string, word: string): Promise<void> {
    expect(await this.client.draft(room, `${word}draft`)).toBe(true);
    await this.instructions(room, word);
    await new FolderClient(this.author.url, this.author, room).put(`${word}path/notes.txt`, word);
    const { id } = await this.author.ask<{ id: string }>(`POST /rooms/${room}/documents`, { title: `${word}title`, text: `${word}body` });
    await this.author.ask(`POST /rooms/${room}/documents/${id}/versions`);
    await this.author.ask(`PATCH /rooms/${room}/documents/${id}`, { text: `${word}body ${word}update` });
  }

  async unsentUpload(room: string, word: string): Promise<void> {
    await this.author.files.upload(room, `${word}unsent.txt`, word);
  }

  async sharedPath(room: string, word: string): Promise<void> {
    const [mine, theirs] = [this.author, this.fixture.admin].map((user) => new FolderClient(user.url, user, room));
    await theirs!.put(`${word}path`, 'second', (await mine!.put(`${word}path`, 'first')).file);
  }

  async emojiAndInvitation(workspace: string, word: string): Promise<void> {
    await this.author.files.json('POST', `/v1/workspaces/${workspace}/emoji?name=${word}emoji&pack=${word}pack`, png(8, 8));
    await this.author.ask(`POST /workspaces/${workspace}/invites`, { note: `${word}note` });
  }

  async rule(workspace: string, word: string): Promise<void> {
    const rule = { name: `${word}rule`, kind: 'words', action: 'block', values: ['casino'] };
    await this.author.ask(`POST /moderation/${workspace}/rules`, { rules: [rule] });
  }

  /** `scope` is the workspace or one of its channels. */
  async sanction(workspace: string, scope: string, word: string): Promise<void> {
    const offender = await Actor.signUp(this.author.url, 'Offender');
    await this.author.setRole(workspace, offender, 'member');
    await this.author.sanction(scope, offender, 'timeout', `${word}sanction`);
  }

  /** Erases an account whose `user.created` event waits for a paused webhook. */
  async undeliveredAccountEvent(word: string): Promise<void> {
    const { admin, key } = this.fixture;
    const { webhook } = await admin.ask<{ webhook: { id: string } }>('POST /webhooks', { url: admin.url, events: ['user.created'] });
    await admin.ask(`PATCH /webhooks/${webhook.id}`, { paused: true });
    const { id } = await key.ask<{ id: string }>('POST /server/users', { external_id: `${word}id` });
    await untilErased(admin.url, await admin.ask(`DELETE /admin/users/${id}`));
  }

  /** Also makes the author an administrator, and stores something for every entry of the export. */
  async account({ gone, kept }: Markers, room: string): Promise<void> {
    const [author, { admin, mailbox }] = [this.author, this.fixture];
    for (const name of [`${gone}.old`, gone]) await author.ask('PATCH /me', { name, display: gone, status_text: gone });
    await anonymous(author.url).ask('POST /auth/login', { name: gone, password: author.password, device: uuidv7(), label: gone });
    await author.ask('PATCH /notifications/preferences', { keywords: [gone] });
    await author.ask('POST /email/verify', { code: await mailbox.requestAddress(author, `${gone}@example.org`) });
    await this.fixture.key.ask(`PUT /server/users/${author.id}/custom`, { custom: { tag: gone } });
    await author.ask(`PUT /keys/devices/${uuidv7()}`, { keys: JSON.stringify({ keys: { k: gone }, signatures: {} }), pre_keys: {} });
    await author.ask(`PUT /me/saved/${room}/${await admin.post(room)}`);
    await author.ask(`PUT /me/blocks/${(await Actor.signUp(author.url, 'Blocked')).id}`);
    await laterOf(author).schedule({ room, text: gone, at: tomorrow() });
    await laterOf(author).remind(room, await admin.post(room), tomorrow());
    await author.ask('PUT /me/sections', { version: 0, sections: [{ id: uuidv7(), name: gone, rooms: [room] }] });
    const hidden = await author.create('group');
    await author.ask(`PUT /me/hidden/${hidden}`);
    await admin.ask(`PATCH /admin/users/${author.id}`, { admin: true });
    await author.ask('POST /invites', { note: `${gone}note` });
    await author.ask('POST /admin/api-keys', { name: `${kept}key`, scopes: ['users'] });
  }
}

/** Returns the ids of two accounts: one that signed up, and one that a backend manages. */
export function plantAccounts(fixture: Fixture, markers: Markers): Promise<{ author: Actor; managed: string }> {
  const { gone, kept } = markers;
  return Planter.run(fixture, async (planter) => {
    const { author } = planter;
    const workspace = await planter.room('workspace', kept);
    const channel = await planter.room('channel', kept, { workspace });
    await planter.events(channel, gone);
    await planter.report(channel, gone);
    await planter.emojiAndInvitation(workspace, gone);
    await planter.rule(workspace, kept);
    await planter.sanction(workspace, workspace, kept);
    await planter.sharedPath(channel, kept);
    await planter.unsentUpload(channel, gone);
    await planter.reveal(await planter.room('group', kept), gone);
    await planter.room('group', gone, {}, []);
    await planter.room('channel', gone, { workspace: await planter.room('workspace', gone, {}, []) }, []);
    const [left, archived] = [await planter.room('group', kept), await planter.room('group', kept)];
    for (const room of [left, archived]) {
      await planter.events(room, gone);
      await planter.belongings(room, gone);
      await author.setRole(room, fixture.admin, 'owner');
    }
    await author.ask(`POST /rooms/${left}/leave`);
    await author.ask(`PATCH /rooms/${archived}`, { name: kept, archived: true });
    const chat = await author.direct(await author.assistant());
    await author.ask(`PATCH /rooms/${chat}/assistant`, { instructions: `${gone}instructions` });
    await planter.answer(chat, gone);
    await planter.account(markers, channel);
    await planter.belongings(channel, gone);
    const { id } = await fixture.key.ask<{ id: string }>('POST /server/users', { external_id: `${gone}id`, custom: { tag: gone } });
    await planter.undeliveredAccountEvent(kept);
    return { author, managed: id };
  });
}

/** Returns the owner and the rooms to delete: a workspace, a channel of another workspace, a group, and a backend's encrypted group. */
export function plantRooms(fixture: Fixture, { gone, kept }: Markers): Promise<{ author: Actor; rooms: string[] }> {
  return Planter.run(fixture, async (planter) => {
    const { author } = planter;
    const [workspace, group] = [await planter.room('workspace', gone), await planter.room('group', gone)];
    const channel = await planter.room('channel', gone, { workspace });
    const managed = { external_id: `${kept}id`, owner: author.id, members: [fixture.admin.id], custom: { tag: `${gone}data` } };
    const { id } = await fixture.key.ask<{ id: string }>('POST /server/rooms', managed);
    await planter.reveal(id, kept);
    await laterOf(author).schedule({ room: group, text: kept, at: tomorrow() });
    await planter.unsentUpload(group, kept);
    await planter.emojiAndInvitation(workspace, gone);
    const survivor = await author.create('workspace', [fixture.admin]);
    const single = await planter.room('channel', gone, { workspace: survivor });
    await planter.rule(workspace, gone);
    await planter.sanction(workspace, workspace, gone);
    await planter.sanction(workspace, channel, gone);
    await planter.sanction(survivor, single, gone);
    for (const room of [group, channel, single]) {
      await fixture.key.ask(`PUT /server/rooms/${room}/custom`, { custom: { tag: `${gone}data` } });
      await fixture.key.ask(`PUT /server/rooms/${room}/labels`, { labels: [`${gone}data`] });
      await planter.events(room, gone);
      // Reported text goes only with the queue that holds the report.
      await planter.report(room, room === channel ? gone : kept);
      await planter.belongings(room, gone);
      await planter.answer(room, gone);
    }
    return { author, rooms: [workspace, single, group, id] };
  });
}

/** Returns the owner and the rooms whose messages are to expire. */
export function plantMessages(fixture: Fixture, { gone, kept }: Markers): Promise<{ author: Actor; rooms: string[] }> {
  return Planter.run(fixture, async (planter) => {
    const [group, encrypted] = [await planter.room('group', kept), await planter.room('group', kept)];
    await planter.reveal(encrypted, kept);
    await planter.events(group, gone);
    await planter.report(group, kept);
    await planter.belongings(group, kept);
    await planter.unsentUpload(group, kept);
    await planter.answer(group, gone);
    return { author: planter.author, rooms: [group, encrypted] };
  });
}

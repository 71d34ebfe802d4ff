// Imports small exports through the API, and reads the result back.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { Client, messageOf, TransferApi, type Event, type ImportOptions, type ImportReport, type Message, type Page } from '@hubbub/sdk';
import { expect, onTestFinished } from 'vitest';
import { Api, type Person } from './api';
import { SLACK, zip } from './exports';
import { freePort } from './node';

type Entries = Record<string, unknown>;

export const slackTime = (index: number): string => `${1_709_287_200 + index}.000100`;

export const slackLink = (channel: string, index: number): string =>
  `https://a.slack.com/archives/${channel}/p${slackTime(index).replace('.', '')}`;

/** An export of one channel. The messages are by `lin` and a second apart, unless they say otherwise. */
export const slackExport = (messages: object[], channel: object = {}): Entries => ({
  'users.json': SLACK['users.json'],
  'channels.json': [{ id: 'C1', name: 'talk', members: ['U1', 'U2'], ...channel }],
  'talk/2024-03-01.json': messages.map((message, index) => ({ ts: slackTime(index), user: 'U1', ...message })),
});

/** Serves linked files until the test ends. Returns the origin. */
export async function fileHost(listener: RequestListener): Promise<string> {
  const [port, server] = [await freePort(), createServer(listener)];
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${port}`;
}

/** Each instance imports into a workspace of its own. */
export class Importer {
  readonly transfer: TransferApi;
  /** The last room of the last import. */
  events: Event[] = [];
  private readonly workspace = `Import ${randomUUID()}`;

  constructor(
    private readonly url: string,
    private readonly admin: Person,
  ) {
    this.transfer = new TransferApi(new Client({ base: url, getToken: () => admin.access }).auth);
  }

  /** With their current text. */
  get messages(): (Message & Pick<Event, 'seq' | 'user'> & { edited: boolean })[] {
    const edits = new Map(
      this.events.flatMap(({ body }) => (typeof body !== 'string' && 'edit' in body ? [[body.edit.target, body.edit.text]] : [])),
    );
    return this.events.flatMap((event) => {
      const [message, { seq, user }] = [messageOf(event), event];
      return message ? { ...message, seq, user, text: edits.get(seq) ?? message.text, edited: edits.has(seq) } : [];
    });
  }

  get texts(): string[] {
    return this.messages.map(({ text }) => text);
  }

  start(file: Entries | Blob, options: ImportOptions = {}): Promise<ImportReport> {
    return this.transfer.import(file instanceof Blob ? file : new Blob([zip(file)]), { workspace: this.workspace, ...options });
  }

  async run(file: Entries | Blob, options: ImportOptions = {}): Promise<ImportReport> {
    const report = await this.start(file, options);
    expect(report.error).toBeNull();
    this.events = [];
    for (let page = { to: 0, head: 1, events: this.events }; page.to < page.head; this.events.push(...page.events))
      page = await new Api(this.url).ask<Page>('GET', `/v1/rooms/${report.room}/messages?after=${page.to}&limit=200`, this.admin);
    return report;
  }
}

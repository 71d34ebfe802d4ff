// A test user's view of the assistant.

import { AnswerWatcher, ASSISTANT_USER, AssistantApi, messageOf, postedAnswerOf } from '@hubbub/sdk';
import type { AssistantAnswer, Landed, Message, Page, PostedAnswer } from '@hubbub/sdk';
import { onTestFinished, vi } from 'vitest';
import { Api, type Person } from './api';
import { caller } from './moderation';
import type { HubbubNode } from './node';
import { connect } from './privacy';

export const MENTION = `<@${ASSISTANT_USER}>`;
const WAIT = { interval: 50 };

type Posted = PostedAnswer & { message: Message };

export class Asker extends AssistantApi {
  private readonly api: Api;

  constructor(
    private readonly url: string,
    readonly person: Person,
  ) {
    super(caller(url, person.access).ask);
    this.api = new Api(url);
  }

  /** Also waits for the assistant's account. */
  static async signUp(url: string, name: string): Promise<Asker> {
    const asker = new Asker(url, await new Api(url).person(name));
    await vi.waitUntil(async () => (await asker.info()).available, WAIT);
    return asker;
  }

  request<T>(method: string, path: string, body?: object): Promise<T> {
    return this.api.ask(method, path, this.person, body);
  }

  /** Creates a group with the assistant turned on. */
  async group(...members: Asker[]): Promise<string> {
    const room = await this.api.room(
      this.person,
      'group',
      { name: 'Planning' },
      members.map(({ person }) => person),
    );
    await this.update(room, { enabled: true });
    return room;
  }

  direct(): Promise<string> {
    return this.api.room(this.person, 'direct', {}, [{ ...this.person, id: ASSISTANT_USER }]);
  }

  async post(room: string, text: string, fields: object = {}): Promise<number> {
    return (await this.request<Landed>('POST', `/v1/rooms/${room}/messages`, { text, ...fields })).seq;
  }

  mention(room: string, text: string = 'hi', fields: object = {}): Promise<number> {
    return this.post(room, `${MENTION} ${text}`, fields);
  }

  async posted(room: string): Promise<Posted[]> {
    const { events } = await this.request<Page>('GET', `/v1/rooms/${room}/messages?limit=200`);
    return events.filter(({ user }) => user === ASSISTANT_USER).map((event) => ({ ...postedAnswerOf(event)!, message: messageOf(event)! }));
  }

  answerTo(room: string, question: number): Promise<Posted> {
    return vi.waitUntil(async () => (await this.posted(room).catch(() => [])).find((answer) => answer.question === question), WAIT);
  }

  /** Connects until the test ends. Returns a reader of the live answers, and the data of all signals. */
  async watch(room: string): Promise<{ live: () => AssistantAnswer[]; signals: string[] }> {
    const [client, signals] = [await connect(this.url, this.person), [] as string[]];
    let answers: AssistantAnswer[] = [];
    const watcher = new AnswerWatcher(client, room, (current) => (answers = current));
    client.on('said', (event) => 'signal' in event && signals.push(event.signal.data));
    onTestFinished(() => {
      watcher.close();
      client.connection.stop();
    });
    return { live: () => answers, signals };
  }
}

export async function tokenCounts(node: HubbubNode): Promise<[prompt: number, completion: number]> {
  const metrics = await (await fetch(`${node.admin}/metrics`)).text();
  const count = (kind: string): number => Number(new RegExp(`hubbub_assistant_tokens_total\\{kind="${kind}"\\} (\\d+)`).exec(metrics)?.[1]);
  return [count('prompt'), count('completion')];
}

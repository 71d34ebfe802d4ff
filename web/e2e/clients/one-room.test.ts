// A React page, a Python program and a Kotlin program, each with its installed package, talk in one room while their node is killed.

import { expect, onTestFinished, test } from 'vitest';
import { eventually, openBrowser } from '../src/browser';
import { Cluster, type User } from './conformance/cluster';
import type { Driver, DriverClient } from './conformance/driver-process';
import { BUNDLED_DRIVERS } from './conformance/languages';
import { FaultProxy } from './conformance/proxy';
import { ReactSite, type ReactPage } from './react-page';

interface Participant {
  user: User;
  /** Injects no faults here; it shows which node the participant is connected to. */
  proxy: FaultProxy;
  /** The proxy's addresses, with the victim's first. */
  urls: string[];
}

const VICTIM = 2;
const CLOSE_ABNORMAL = 1006;
const STEP_TIMEOUT_MS = 90_000;
/** Allows for a first build of the packages. */
const TEST_TIMEOUT_MS = 540_000;
const LANGUAGES = ['react', 'python', 'kotlin'];
const ROUNDS = ['before', 'in flight', 'during', 'after'];

async function stoppedAfterTest<T extends { stop(): Promise<void> }>(starting: Promise<T>): Promise<T> {
  const started = await starting;
  onTestFinished(() => started.stop());
  return started;
}

async function createParticipant(cluster: Cluster): Promise<Participant> {
  const [user, proxy] = await Promise.all([cluster.user(), stoppedAfterTest(FaultProxy.start(cluster.urls))]);
  return { user, proxy, urls: [...proxy.urls.slice(VICTIM), ...proxy.urls.slice(0, VICTIM)] };
}

async function startProgram(cluster: Cluster, driver: Driver, { user, proxy, urls }: Participant): Promise<DriverClient> {
  const client = driver.client();
  await client.call('start', { urls, token_url: proxy.serve(async (out) => void out.end(await cluster.accessToken(user))) });
  return client;
}

/** The participant's open sockets that have received `ready`. */
const connections = ({ proxy }: Participant): FaultProxy['sockets'] =>
  proxy.sockets.filter(({ open, delivered }) => open && delivered.some(({ ready }) => ready));

/** Resolves to one socket for each participant. A client may choose among its addresses at random, so other sockets are dropped. */
async function gatherOnVictim(participants: Participant[]): Promise<FaultProxy['sockets']> {
  let sockets: FaultProxy['sockets'] = [];
  await eventually(() => {
    for (const socket of participants.flatMap(connections)) if (socket.node !== VICTIM) socket.drop();
    sockets = participants.flatMap(connections);
    return participants.map((each) => connections(each).map(({ node }) => node));
  }, STEP_TIMEOUT_MS).toEqual(participants.map(() => [VICTIM]));
  return sockets;
}

/** Each participant sends one message per round. */
class Conversation {
  private readonly replies: Promise<unknown>[] = [];

  constructor(
    private readonly room: string,
    private readonly page: ReactPage,
    private readonly programs: Record<string, DriverClient>,
  ) {}

  /** Does not wait for the server. */
  async send(round: string): Promise<void> {
    await this.page.send(`react ${round}`);
    for (const [language, client] of Object.entries(this.programs)) {
      const reply = client.call('send', { room: this.room, text: `${language} ${round}` });
      // `received` reports the rejection.
      reply.catch(() => {});
      this.replies.push(reply);
    }
  }

  /** Waits until every participant has every participant's message of this round. */
  async received(round: string): Promise<void> {
    await Promise.all(this.replies);
    const complete = expect.arrayContaining(LANGUAGES.map((language) => `${language} ${round}`));
    await eventually(() => this.page.texts(), STEP_TIMEOUT_MS).toEqual(complete);
    for (const client of Object.values(this.programs)) {
      await eventually(() => client.transcript(this.room).map(({ text }) => text), STEP_TIMEOUT_MS).toEqual(complete);
    }
  }
}

test('React, Python and Kotlin end with the same transcript after their node is killed', { timeout: TEST_TIMEOUT_MS }, async () => {
  const site = await stoppedAfterTest(ReactSite.start());
  const drivers = await Promise.all([stoppedAfterTest(BUNDLED_DRIVERS.python()), stoppedAfterTest(BUNDLED_DRIVERS.kotlin())]);
  const cluster = await stoppedAfterTest(Cluster.start({ HUBBUB_EDGE_ORIGINS: site.url }));
  const participants = await Promise.all([createParticipant(cluster), createParticipant(cluster), createParticipant(cluster)]);
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const [first, second, third] = participants;
  const room = await cluster.room(first.user, [second.user, third.user]);
  const [page, python, kotlin] = await Promise.all([
    site.openChat(browser, { nodes: first.urls, room, getToken: () => cluster.accessToken(first.user) }),
    startProgram(cluster, drivers[0], second),
    startProgram(cluster, drivers[1], third),
  ]);
  const conversation = new Conversation(room, page, { python, kotlin });
  await conversation.send('before');
  await conversation.received('before');

  const sockets = await gatherOnVictim(participants);
  await conversation.send('in flight');
  expect(sockets.map(({ open }) => open)).toEqual([true, true, true]);
  await cluster.kill(VICTIM);
  await conversation.send('during');
  await eventually(() => sockets.map(({ serverCloseCode }) => serverCloseCode)).toEqual(sockets.map(() => CLOSE_ABNORMAL));
  await conversation.received('during');
  await conversation.send('after');
  await conversation.received('after');

  const history = await cluster.messages(room);
  expect(history).toHaveLength(LANGUAGES.length * ROUNDS.length);
  for (const [index, { user }] of participants.entries()) {
    const stored = history.filter((message) => message.user === user.id).map(({ text }) => text);
    expect(stored).toEqual(ROUNDS.map((round) => `${LANGUAGES[index]} ${round}`));
  }
  expect(python.transcript(room)).toEqual(history);
  expect(kotlin.transcript(room)).toEqual(history);
  expect(await page.rows()).toMatchObject(history.map(({ text }) => ({ text, status: 'sent' })));
});

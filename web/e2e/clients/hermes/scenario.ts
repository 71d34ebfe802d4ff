// What an app does with the SDK: sign in, post, lose the connection, catch up, and read history. It runs with React Native's globals only.

import { Client } from '@hubbub/sdk';
import { RoomViewer } from '@hubbub/sdk/viewer';

export interface Host {
  base: string;
  room: string;
  name: string;
  password: string;
  /** Closes all sockets, and stores `count` messages before it accepts new ones. */
  interrupt: (count: number) => Promise<void>;
}

/** More than a server resumes inline, for a member or a viewer. */
const MISSED = 600;

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 50));
}

/** Returns the texts that each part of the SDK delivered, as JSON. */
export async function runScenario({ base, room, name, password, interrupt }: Host): Promise<string> {
  const signIn = new Client({ base });
  await signIn.auth.logIn(name, password);
  const client = new Client({ base, getToken: async () => (await signIn.auth.refresh()).access });
  const viewer = new RoomViewer({ url: base, room, getToken: () => client.auth.access() });
  const [member, viewed]: [string[], string[]] = [[], []];
  client.on('message', ({ text }) => member.push(text));
  viewer.on('message', ({ text }) => viewed.push(text));
  viewer.start();
  await until(() => viewer.state === 'live');

  const entry = await client.post(room, 'first 👋');
  client.start();
  await client.stored(entry);
  await until(() => member.length > 0 && viewed.length > 0);
  await interrupt(MISSED);
  await viewer.post('last é');
  await until(() => member.includes('last é') && viewed.includes('last é'));

  const history = (await client.history(room, { limit: 2 })).messages.map(({ text }) => text);
  const shown = viewer.messages.slice(-2).map(({ text }) => text);
  client.stop();
  viewer.stop();
  return JSON.stringify({ member, viewed, history, shown });
}

// Fixtures for the moderation tests.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { ModerationApi, uuidv7, type Ask, type RequestError } from '@hubbub/sdk';
import { ask } from '../../sdk/src/rest';
import type { Api, Person } from './api';

export interface Caller {
  ask: Ask;
  mod: ModerationApi;
  post: (room: string, text: string, key?: string) => Promise<string>;
}

/** `ok`, or the error as `code: message`. */
export const outcome = (request: Promise<unknown>): Promise<string> =>
  request.then(
    () => 'ok',
    (error: RequestError) => `${error.code}: ${error.message}`,
  );

export function caller(url: string, token: string | null): Caller {
  const bound: Ask = (path, asking) => ask(url, path, token, asking);
  return {
    ask: bound,
    mod: new ModerationApi(bound),
    post: (room, text, key) => outcome(bound(`/v1/rooms/${room}/messages`, { method: 'POST', body: { text }, key })),
  };
}

export async function workspaceWithChannel(api: Api, owner: Person, members: Person[]): Promise<{ workspace: string; room: string }> {
  const workspace = await api.room(owner, 'workspace', { name: 'Acme' }, members);
  return { workspace, room: await api.room(owner, 'channel', { name: 'general', workspace, public: true }, members) };
}

interface Answer {
  id: number;
  seq?: number;
  code?: string;
  message?: string;
  retry_after_ms?: number;
}

/** Sends the requests at once over a new socket at the oldest protocol level, and returns their answers in order. */
export async function overSocket(url: string, person: Person, room: string, requests: [type: string, fields: object][]): Promise<Answer[]> {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/ws`, 'hubbub.v1.json');
  await once(socket, 'open');
  socket.send(JSON.stringify({ hello: { token: person.access, device: randomUUID() } }));
  const answers: Answer[] = [];
  await new Promise<void>((resolve, reject) => {
    socket.addEventListener('close', () => reject(new Error('the socket closed early')));
    socket.addEventListener('message', ({ data }) => {
      const { ready, ok, error } = JSON.parse(String(data)) as { ready?: object; ok?: Answer; error?: Answer };
      if (ready)
        requests.forEach(([type, fields], index) =>
          socket.send(JSON.stringify({ [type]: { id: index + 1, room, cmid: uuidv7(), after: 0, ...fields } })),
        );
      const answer = ok ?? error;
      if (answer && answers.push(answer) === requests.length) resolve();
    });
  });
  socket.close();
  return answers.sort((a, b) => a.id - b.id);
}

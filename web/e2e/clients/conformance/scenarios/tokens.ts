// Scenarios about expired tokens, failing token sources and revocation.

import { strict as assert } from 'node:assert';
import type { ServerResponse } from 'node:http';
import type { DriverClient } from '../driver-process';
import type { HttpResponse } from '../proxy';
import type { Scenario, Scene } from '../scene';

type TokenResponse = (out: ServerResponse) => void | Promise<void>;

const CLOSE_INVALID_TOKEN = 4101;
const CLOSE_SIGNED_OUT = 4102;

const isRefresh = ({ path, status }: HttpResponse): boolean => path === '/v1/auth/refresh' && status === 200;
const countResponses = (scene: Scene, path: string): number =>
  scene.proxy.responses.filter((response) => response.path === path && response.status === 200).length;

function signIn(scene: Scene, room: string): Promise<DriverClient> {
  const { name, password } = scene.user;
  return scene.connect(scene.user, [room], { credentials: { name, password } });
}

/**
 * Drops the socket and refuses every `hello` until `renewed` holds; the client must then catch up and send. Access tokens last ten minutes
 * on a real node, so the proxy sends the node's refusal in its place.
 */
async function expireToken(scene: Scene, client: DriverClient, room: string, renewed: () => boolean): Promise<void> {
  const refusal = scene.proxy.fromClient.add({
    name: 'refused an expired token',
    match: ({ hello }) => hello && (refusal.hits.length === 0 || !renewed()),
    action(_, socket) {
      socket.toClient({ error: { id: 0, code: 'token_expired', message: 'injected' } });
      socket.close(CLOSE_INVALID_TOKEN);
    },
  });
  await scene.proxy.outage(() => scene.post(room, 'missed'));
  await scene.sendAll(client, room, [`with a new token ${scene.proxy.sockets.length}`]);
  await scene.caughtUp();
  refusal.end();
}

/** The token route works at first, gives each of the `failures` once when the token has expired, and then works again. */
async function renewThroughCallback(scene: Scene, token: () => Promise<string>, failures: TokenResponse[]): Promise<void> {
  const room = await scene.room();
  const due: TokenResponse[] = [];
  let issued = 0;
  const url = scene.proxy.serve(async (out) => {
    const failure = due.shift();
    scene.proxy.log(`token callback${failure ? ' (fault)' : ''}`);
    if (failure) return failure(out);
    const body = await token();
    issued++;
    out.end(body);
  });
  const client = await scene.connect(scene.user, [room], { credentials: { token_url: url } });
  const before = issued;
  due.push(...failures);
  await expireToken(scene, client, room, () => issued > before);
  assert.equal(due.length, 0, 'the token callback did not meet every failure');
}

async function expectSignedOut(scene: Scene, client: DriverClient, room: string): Promise<void> {
  const { code } = await scene.until('the closed event', () => client.eventsOf('closed')[0]);
  assert.equal(code, 'login_revoked');
  // Another client's reconnect gives the revoked one time to come back, if it wrongly would.
  await scene.connect(scene.peer, [room]);
  await scene.proxy.outage(() => scene.post(room, 'after the revocation'));
  await scene.caughtUp();
  assert.equal(countResponses(scene, '/v1/auth/login'), 1, 'the client signed in again');
}

export const tokens: Record<string, Scenario> = {
  'a hanging token callback': (scene) => renewThroughCallback(scene, () => scene.cluster.accessToken(scene.user), [() => {}]),

  'a failing token callback': (scene) =>
    renewThroughCallback(scene, () => scene.cluster.accessToken(scene.user), [
      (out) => void out.writeHead(500).end(),
      (out) => void out.end('<html>Bad gateway</html>'),
    ]),

  async 'an expired JWT from the token callback'(scene) {
    const { cluster, proxy, user } = scene;
    await renewThroughCallback(scene, () => cluster.jwt(user), [async (out) => void out.end(await cluster.jwt(user, -3_600))]);
    assert.ok(
      proxy.responses.some(({ path, status }) => path === '/v1/auth/exchange' && status === 401),
      'the server never refused the JWT',
    );
  },

  async 'an expired access token'(scene) {
    const room = await scene.room();
    const client = await signIn(scene, room);
    // The second refresh works only with the token that the first one returned.
    for (const round of [1, 2]) await expireToken(scene, client, room, () => countResponses(scene, '/v1/auth/refresh') >= round);
    assert.equal(countResponses(scene, '/v1/auth/login'), 1, 'the client signed in again instead of refreshing');
  },

  async 'a refresh whose response is lost or cut short'(scene) {
    const { http } = scene.proxy;
    const room = await scene.room();
    const client = await signIn(scene, room);
    http.add({ name: 'lost the response to a refresh', times: 1, match: isRefresh, action: (_, out) => out.destroy() });
    http.add({
      name: 'cut the response to a refresh',
      times: 1,
      match: isRefresh,
      action: ({ status, headers, body }, out) =>
        out.writeHead(status, { ...headers, 'content-length': body.length }).write(body.subarray(0, body.length / 2), () => out.destroy()),
    });
    for (const count of [3, 4]) await expireToken(scene, client, room, () => countResponses(scene, '/v1/auth/refresh') >= count);
    assert.equal(countResponses(scene, '/v1/auth/login'), 1, 'the client signed in again instead of refreshing');
  },

  async 'revocation while connected'(scene) {
    const room = await scene.room();
    const client = await signIn(scene, room);
    await scene.expectRevocation(client);
    await scene.cluster.request('POST', `/v1/server/users/${scene.user.id}/disconnect`);
    await scene.until('close code 4102', () => scene.proxy.sockets.some(({ serverCloseCode }) => serverCloseCode === CLOSE_SIGNED_OUT));
    await expectSignedOut(scene, client, room);
  },

  async 'revocation while away'(scene) {
    const room = await scene.room();
    const client = await signIn(scene, room);
    await scene.expectRevocation(client);
    await scene.proxy.outage(() => scene.cluster.request('POST', `/v1/server/users/${scene.user.id}/disconnect`));
    await expectSignedOut(scene, client, room);
  },
};

// Scenarios about expired tokens, failing token sources and revocation.

import { strict as assert } from 'node:assert';
import type { ServerResponse } from 'node:http';
import type { DriverClient } from '../driver-process';
import { respond, type HttpResponse } from '../proxy';
import type { Scenario, Scene } from '../scene';

type TokenResponse = (out: ServerResponse) => void | Promise<void>;

const CLOSE_INVALID_TOKEN = 4101;
const CLOSE_SIGNED_OUT = 4102;
/** Within the margin before its expiry at which a client replaces an access token. */
const NEARLY_EXPIRED_S = 30;

const isRefresh = ({ path, status }: HttpResponse): boolean => path === '/v1/auth/refresh' && status === 200;
const countRefreshes = (scene: Scene): number => scene.proxy.responses.filter(isRefresh).length;

/** A scenario with a client that signs in with a password, and must not use that password again. */
function withPassword(scenario: (scene: Scene, client: DriverClient, room: string) => Promise<void>): Scenario {
  return async (scene) => {
    const { name, password } = scene.user;
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room], { credentials: { name, password } });
    const earlier = scene.proxy.paths.length;
    await scenario(scene, client, room);
    assert.ok(!scene.proxy.paths.includes('/v1/auth/login', earlier), 'the client signed in again');
  };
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
  let due: TokenResponse[] | undefined;
  let renewed = false;
  const url = scene.proxy.serve(async (out) => {
    const failure = due?.shift();
    scene.proxy.log(`token callback${failure ? ' (fault)' : ''}`);
    if (failure) return failure(out);
    renewed = due !== undefined;
    out.end(await token());
  });
  const client = await scene.connect(scene.user, [room], { credentials: { token_url: url } });
  due = [...failures];
  await expireToken(scene, client, room, () => renewed);
  assert.ok(renewed, 'the token callback did not meet every failure');
}

async function expectSignedOut(scene: Scene, client: DriverClient, room: string): Promise<void> {
  const { code } = await scene.until('the closed event', () => client.eventsOf('closed')[0]);
  assert.equal(code, 'login_revoked');
  // Another client's reconnect gives the revoked one time to come back, if it wrongly would.
  await scene.connect(scene.peer, [room]);
  await scene.proxy.outage(() => scene.post(room, 'after the revocation'));
  await scene.caughtUp();
}

/** A scenario with a client that holds a resume token, and whose access token it considers too old for a `hello`. */
function withResumeToken(scenario: (scene: Scene, client: DriverClient, room: string) => Promise<void>): Scenario {
  return (scene) => {
    scene.proxy.http.add({
      name: 'shortened the life of an access token',
      match: ({ path, status }) => ['/v1/auth/login', '/v1/auth/refresh'].includes(path) && status === 200,
      action(response, out) {
        const body = { ...(JSON.parse(response.body.toString()) as object), expires_in_s: NEARLY_EXPIRED_S };
        respond(out, { ...response, body: Buffer.from(JSON.stringify(body)) });
      },
    });
    return withPassword(async (_, client, room) => {
      // A client may look for a due renewal only when a frame arrives.
      await scene.post(room, 'before the renewal');
      await scene.until('a resume token', () => scene.proxy.delivered.some(({ rpc }) => rpc));
      // The client has read the token once it has delivered a later message.
      await scene.post(room, 'after the renewal');
      await scene.caughtUp();
      await scenario(scene, client, room);
    })(scene);
  };
}

export const resumeTokens: Record<string, Scenario> = {
  'a resume token that is accepted and then refused': withResumeToken(async (scene, client, room) => {
    const refreshes = countRefreshes(scene);
    await scene.proxy.outage(() => scene.post(room, 'missed'));
    await scene.caughtUp();
    assert.equal(countRefreshes(scene), refreshes, 'the client refreshed its token');
    await expireToken(scene, client, room, () => countRefreshes(scene) > refreshes);
  }),

  'a resume token after a revocation': withResumeToken(async (scene, client, room) => {
    await scene.expectRevocation(client);
    await scene.proxy.outage(() => scene.cluster.request('POST', `/v1/server/users/${scene.user.id}/disconnect`));
    await expectSignedOut(scene, client, room);
  }),
};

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

  'an expired access token': withPassword(async (scene, client, room) => {
    // The second refresh works only with the token that the first one returned.
    for (const round of [1, 2]) await expireToken(scene, client, room, () => countRefreshes(scene) >= round);
  }),

  'a refresh whose response is lost or cut short': withPassword(async (scene, client, room) => {
    const { http } = scene.proxy;
    http.add({ name: 'lost the response to a refresh', times: 1, match: isRefresh, action: (_, out) => out.destroy() });
    http.add({
      name: 'cut the response to a refresh',
      times: 1,
      match: isRefresh,
      action: ({ status, headers, body }, out) =>
        out.writeHead(status, { ...headers, 'content-length': body.length }).write(body.subarray(0, body.length / 2), () => out.destroy()),
    });
    for (const count of [3, 4]) await expireToken(scene, client, room, () => countRefreshes(scene) >= count);
  }),

  'revocation while connected': withPassword(async (scene, client, room) => {
    await scene.expectRevocation(client);
    await scene.cluster.request('POST', `/v1/server/users/${scene.user.id}/disconnect`);
    await scene.until('close code 4102', () => scene.proxy.sockets.some(({ serverCloseCode }) => serverCloseCode === CLOSE_SIGNED_OUT));
    await expectSignedOut(scene, client, room);
  }),

  'revocation while away': withPassword(async (scene, client, room) => {
    await scene.expectRevocation(client);
    await scene.proxy.outage(() => scene.cluster.request('POST', `/v1/server/users/${scene.user.id}/disconnect`));
    await expectSignedOut(scene, client, room);
  }),
};

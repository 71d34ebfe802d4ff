// Scenarios about connections whose tokens expire or are revoked.

import { strict as assert } from 'node:assert';
import type { ViewerToken } from '@hubbub/sdk';
import type { ProxySocket } from '../proxy-socket';
import type { Scenario, Scene } from '../scene';

const CLOSE_RECONNECT = 4000;
const CLOSE_INVALID_TOKEN = 4101;
const VIEWER_TOKEN_S = 20;

const countExchanges = (scene: Scene): number => scene.proxy.paths.filter((path) => path === '/v1/auth/exchange').length;

function isRenewed({ requests, delivered }: ProxySocket): boolean {
  return requests.some(({ renew }) => renew && delivered.some(({ ok }) => ok?.id === renew.id));
}

/** Starts an anonymous viewer. Its token route asks `lifetimeS` how long each token lasts, and fails for 0. */
async function view(scene: Scene, lifetimeS: () => number): Promise<string> {
  const { cluster, proxy } = scene;
  const room = await cluster.room(scene.peer);
  await cluster.setAccess(room, { viewers: 'token' });
  const token_url = proxy.serve(async (out) => {
    const seconds = lifetimeS();
    if (seconds === 0) return void out.writeHead(500).end();
    out.end((await cluster.request<ViewerToken>('POST', `/v1/server/rooms/${room}/viewer-tokens`, { seconds })).token);
  });
  const client = await scene.connect(null);
  scene.follow(client, room, await cluster.head(room));
  await client.call('subscribe', { room, token_url });
  return room;
}

export const renewal: Record<string, Scenario> = {
  async "a JWT's connection that is renewed, and later expires"(scene) {
    const { cluster, proxy } = scene;
    const room = await scene.room();
    let failures = 0;
    const token_url = proxy.serve(async (out) => {
      if (failures-- > 0) out.writeHead(500).end();
      else out.end(await cluster.jwt(scene.user));
    });
    const client = await scene.connect(scene.user, [room], { credentials: { token_url } });
    const socket = proxy.sockets.at(-1)!;
    const exchanges = countExchanges(scene);

    // A real node sends the first notice after eight minutes, so the proxy sends them in its place.
    failures = 1;
    socket.toClient({ token_expiring: { expires_in_ms: 90_000 } });
    await scene.until('a call of the token callback', () => failures <= 0);
    socket.toClient({ token_expiring: { expires_in_ms: 40_000 } });
    await scene.until('an accepted renewal', () => isRenewed(socket));
    await scene.sendAll(client, room, ['after the renewal']);
    assert.ok(socket.open, 'the client reconnected');
    assert.equal(countExchanges(scene), exchanges, 'the client exchanged its JWT');

    socket.close(CLOSE_INVALID_TOKEN);
    await scene.post(room, 'after the expiry');
  },

  async 'a viewer token that is renewed'(scene) {
    let tokens = 0;
    const room = await view(scene, () => (tokens++ === 0 ? VIEWER_TOKEN_S : 600));
    const socket = scene.proxy.sockets.at(-1)!;
    await scene.until('an accepted renewal', () => isRenewed(socket));
    await scene.post(room, 'after the renewal');
    await scene.caughtUp();
    assert.ok(socket.open, 'the client reconnected');
  },

  async 'a viewer token that expires while its callback fails'(scene) {
    const hasExpired = (): boolean => scene.proxy.sockets.some(({ serverCloseCode }) => serverCloseCode === CLOSE_RECONNECT);
    let tokens = 0;
    const room = await view(scene, () => (tokens++ === 0 ? VIEWER_TOKEN_S : hasExpired() ? 600 : 0));
    await scene.until('the end of the connection', hasExpired);
    await scene.post(room, 'after the expiry');
  },
};

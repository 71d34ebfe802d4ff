// A relay-only call through coturn, with the credentials that the node issues.

import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { callTab, enterCall, expectMedia, openCallBrowser, stats } from '../src/calls';
import { button } from '../src/controls';
import { startDaemon } from '../src/daemon';
import { freePort, HubbubNode } from '../src/node';

const SECRET = 'canary-q7x-turn';

test('video and audio pass through the relay, and no other candidate exists', { timeout: 180_000 }, async () => {
  const port = await freePort();
  const node = await HubbubNode.start([], {
    HUBBUB_CALLS_TURN_URLS: `turn:127.0.0.1:${port}`,
    HUBBUB_CALLS_TURN_SECRET: SECRET,
    HUBBUB_CALLS_RELAY_ONLY: 'true',
  });
  onTestFinished(() => node.stop());
  const settings = [
    ['listening-ip=127.0.0.1', `listening-port=${port}`, 'relay-ip=127.0.0.1', 'no-tls', 'no-dtls', 'no-cli', 'no-rfc5780'],
    ['realm=hubbub', 'use-auth-secret', `static-auth-secret=${SECRET}`],
    ['denied-peer-ip=0.0.0.0-255.255.255.255', 'allowed-peer-ip=127.0.0.1', 'allow-loopback-peers'],
    ['log-file=stdout', `pidfile=${node.directory}/turn.pid`, `userdb=${node.directory}/turn.db`],
  ];
  onTestFinished(await startDaemon('turnserver', ['-c', node.file('turn.conf', `${settings.flat().join('\n')}\n`)], port));
  const browser = await openCallBrowser();
  onTestFinished(() => browser.close());

  const api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const room = await api.room(ann, 'direct', {}, [ben]);
  const [a, b] = await Promise.all([callTab(browser, node.url, ann, room), callTab(browser, node.url, ben, room)]);
  await enterCall(a);
  await button(b, 'Answer with video').click();
  for (const tab of [a, b]) {
    await expectMedia(tab, 1);
    expect(new Set((await stats(tab, 'local-candidate')).map(({ candidateType }) => candidateType))).toEqual(new Set(['relay']));
  }
});

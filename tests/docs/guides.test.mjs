// Follows the README and the manual's tutorials against the built server (HUBBUB_BIN).

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandsOf, fromCheckout, run } from './shell.mjs';

// Spelled out so that the defaults move to free ports too.
const DEFAULT_PORTS = 'export HUBBUB_LISTEN_HTTP=127.0.0.1:8080 HUBBUB_LISTEN_ADMIN=127.0.0.1:9090';
const THREE_ACTIVE = `until [ "$(hubbub cluster status | grep -c ' active .*127.0.0.1')" = 3 ]; do sleep 0.2; done`;

test('a failing command fails the guide', async () => {
  await assert.rejects(run(['hubbub no-such-command', 'true']), /no-such-command/);
});

test('README: the program receives its message and exits', async () => {
  const outputOf = await run([DEFAULT_PORTS, ...commandsOf('../README.md')], fromCheckout);
  assert.match(outputOf('first.mjs'), /^Received: Hello$/m);
});

test('getting started: serve, add users, back up and restore', async () => {
  const outputOf = await run([DEFAULT_PORTS, ...commandsOf('operate/getting-started.md')]);
  assert.match(outputOf('user add'), /administrator/);
  assert.match(outputOf('hubbub restore'), /ada[\s\S]*Grace Hopper[\s\S]*"launch"/);
});

test('open rooms: an anonymous viewer receives a message', async () => {
  const outputOf = await run([DEFAULT_PORTS, commandsOf('operate/getting-started.md')[0], ...commandsOf('integrate/open-rooms.md')]);
  assert.match(outputOf('live.mjs'), /"snapshot"[\s\S]*We are live/);
});

test('clustering: three nodes on one machine share their data', async () => {
  const outputOf = await run([...commandsOf('operate/clustering.md'), THREE_ACTIVE, 'HUBBUB_NODE_DATA_DIR=node1 hubbub user list']);
  assert.match(outputOf('user list'), /ada/);
});

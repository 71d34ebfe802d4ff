// The entry point in Hermes, which has no network: runs the scenario against a server in memory and prints the result.

import './timers.mjs';
import './polyfills.mjs';
import { LEVEL } from '../../../sdk/src/generated/types';
import { FakeServer, ME } from '../../../sdk/test/fake-server';
import { runScenario } from './scenario';

const server = new FakeServer();
server.create('room');
const tokens = { user: ME, login: 'login', access: globalThis.ACCESS_TOKEN, refresh: 'refresh', expires_in_s: 600 };
const responses = {
  '/v1/auth/login': () => tokens,
  '/v1/auth/refresh': () => tokens,
  [`/v1/rooms/room/messages?limit=2&totals=true&compact=true&level=${LEVEL}`]: () => server.page({ room: 'room', limit: 2 }),
};

globalThis.WebSocket = function () {
  return server.open();
};
globalThis.hostRequest = async (path) => ({ status: 200, type: 'application/json', text: JSON.stringify(responses[path]()) });

async function interrupt(count) {
  server.disconnect();
  for (let n = 0; n < count; n++) server.append('room', { message: { text: `missed ${n}` } });
}

runScenario({ base: '', room: 'room', name: 'ann', password: 'password', interrupt }).then(print, (error) => print(error.stack));

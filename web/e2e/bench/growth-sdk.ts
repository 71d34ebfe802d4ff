// The SDK's part of `hubbub-bench components --only growth`, which fills the installation. Prints the client's CPU time per call as JSON.
// A call that only wraps a REST route is not here, because the benchmark measures the route.

import { Client, type Entry } from '@hubbub/sdk';

const RUNS = 3;
/** A call on a connected client is too short to time alone. */
const CALLS_PER_RUN = 20;

const { url, values } = JSON.parse(process.env.INSTALLATION!) as { url: string; values: Record<string, string> };
const room = values.room!;
const popular = Number(values.seq);
const costs: Record<string, { cpu_ms: number }[]> = {};

function createClient(user: string): Client {
  return new Client({ base: url, getToken: () => Promise.resolve(values[`${user}.token`]!) });
}

function nextEvent(client: Client, name: 'ready' | 'message'): Promise<void> {
  return new Promise((resolve) => {
    const stop = client.on(name, () => {
      stop();
      resolve();
    });
  });
}

async function connect(client: Client): Promise<void> {
  const ready = nextEvent(client, 'ready');
  client.start();
  await ready;
}

async function measure(name: string, calls: number, call: () => unknown): Promise<void> {
  const before = process.cpuUsage();
  for (let count = 0; count < calls; count++) await call();
  const { user, system } = process.cpuUsage(before);
  (costs[name] ??= []).push({ cpu_ms: (user + system) / 1000 / calls });
}

for (let run = 0; run < RUNS; run++) {
  const client = createClient('owner');
  const stored = async (entry: Promise<Entry>): Promise<number> => (await client.stored(await entry)).seq;
  await measure('start', 1, () => connect(client));
  await measure('load the latest page', 1, () => client.rooms.load(room, {}));
  await measure('load a popular message', 1, () => client.rooms.load(room, { around: popular }));
  await measure('history', 1, () => client.history(room));
  const own: number[] = [];
  await measure('post', CALLS_PER_RUN, async () => own.push(await stored(client.post(room, 'sample'))));
  await measure('edit', CALLS_PER_RUN, () => stored(client.edit(room, own[0]!, `sample ${Math.random()}`)));
  let hasReacted = false;
  await measure('react', CALLS_PER_RUN, () => stored(client.react(room, popular, 'x', (hasReacted = !hasReacted))));
  await measure('delete', CALLS_PER_RUN, () => stored(client.delete(room, own.pop()!)));
  await measure('draft', CALLS_PER_RUN, () => client.draft(room, `sample ${Math.random()}`));
  await measure('receive and read', CALLS_PER_RUN, async () => {
    const received = nextEvent(client, 'message');
    const response = await fetch(`${url}/v1/rooms/${room}/messages`, {
      method: 'POST',
      headers: { authorization: `Bearer ${values['user.token']}`, 'content-type': 'application/json' },
      body: JSON.stringify({ text: 'sample' }),
    });
    const { seq, ordinal } = (await response.json()) as { seq: number; ordinal: number };
    await received;
    client.read(room, seq, ordinal);
    client.takePositionChanges();
  });
  client.stop();
  await measure('resume', 1, () => connect(client));
  client.stop();
}
console.log(JSON.stringify(costs));

// Changes of an inbox that are no events reach a user's devices on every node.
// @module-tag cluster

import { Client, InboxApi, ServerClient, watchInbox, type InboxRoom } from '@hubbub/sdk';
import { onTestFinished, test } from 'vitest';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { until } from '../src/notified';

test('custom data, labels and hiding arrive live on each node', async () => {
  const group = await Group.start(2);
  onTestFinished(() => group.stop());
  const apiKey = await until(() => group.command(0, ['apikey', 'create']).trim());
  const server = new ServerClient({ base: group.urls, apiKey });
  const { id: user } = await server.upsertUser({ external_id: 'agent' });
  const { id: room } = await server.ensureRoom({ external_id: 'ticket', members: [user] });
  // A node refuses labels until it knows that the other one supports them.
  await until(() => server.setRoomLabels(room, ['open']).then(() => true));

  const { access } = await server.issueToken(user);
  const devices = group.urls.map((base) => {
    const client = new Client({ base, getToken: () => access });
    const changes: (string | undefined)[] = [];
    watchInbox(client, (changed) => changes.push(changed));
    client.start();
    onTestFinished(() => client.connection.stop());
    return { changes, inbox: new InboxApi(client.auth.ask) };
  });
  async function expectChange(changed: string | undefined, rows: Partial<InboxRoom>[]): Promise<void> {
    for (const { changes, inbox } of devices) {
      await eventually(() => changes).toContain(changed);
      await eventually(async () => (await inbox.list({ labels: ['open'] })).rooms).toMatchObject(rows);
      changes.length = 0;
    }
  }
  await expectChange(undefined, [{ room }]);
  await server.setRoomCustom(room, { priority: 'high' });
  await expectChange(room, [{ room, custom: { priority: 'high' } }]);
  await server.as(user).hide(room);
  await expectChange(room, []);
  await devices[1]!.inbox.unhide(room);
  await expectChange(room, [{ room }]);
  await server.setRoomLabels(room, ['closed']);
  await expectChange(room, []);
});

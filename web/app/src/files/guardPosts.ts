// Checks a message's files each time the outbox sends it. This is in the first load, because the outbox can send before any chunk arrives.

import type { Client } from '@hubbub/sdk';
import { parts } from './slots';

/** If the check's chunk cannot load, the outbox retries as after a temporary error. */
export function guardPosts(client: Client): void {
  // The brackets reach a private method. A public hook would add to every bundle of the SDK.
  const submit = client['submit'].bind(client);
  client['submit'] = async (order, act, encrypt) => {
    if ('post' in act && act.post.attachments) await (await parts.load()).requireFiles(client.auth, act.post.attachments);
    return submit(order, act, encrypt);
  };
}

// Checks a message's files each time the outbox sends it. This is in the first load, because the outbox can send before any chunk arrives.

import type { Act, Auth } from '@hubbub/sdk';
import { parts } from './slots';

/** If the check's chunk cannot load, the outbox retries as after a temporary error. */
export async function checkFiles(auth: Auth, act: Act): Promise<void> {
  if (!('post' in act) || !act.post.attachments) return;
  const { requireFiles } = await parts.load();
  await requireFiles(auth, act.post.attachments);
}

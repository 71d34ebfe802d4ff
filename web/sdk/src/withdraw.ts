// Takes a request back before the server has it. These are not methods of `Outbox`, so that a bundle without them stays small.

import type { Entry, Outbox } from './outbox';

/** Whether the server certainly does not have the request: it has never been sent, or was refused. */
export const canWithdraw = ({ state }: Entry): boolean => state === 'queued' || state === 'failed';

/** Removes a request that has never been sent, or was refused. Resolves to false if the server may have it. */
export async function withdraw(outbox: Outbox, cmid: string): Promise<boolean> {
  // Another page may have sent it.
  await outbox.reload();
  if (!outbox.entries.some((entry) => entry.cmid === cmid && canWithdraw(entry))) return false;
  await outbox.discard(cmid);
  // The brackets reach a protected method. A public one would add to every bundle.
  outbox['emit']('withdrawn', cmid);
  return true;
}

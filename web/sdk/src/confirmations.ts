// Turns the outcome of an outbox entry into a promise, which stays available after the entry has left the outbox.

import { errorFrom, RequestError } from './codes';
import type { Entry } from './outbox';

interface Outcome {
  promise: Promise<{ seq: number }>;
  resolve: (stored: { seq: number }) => void;
  reject: (error: Error) => void;
  hasFailed?: boolean;
}

const gone = (): RequestError => new RequestError('not_found', 'the entry is no longer in the outbox');

function newOutcome(): Outcome {
  const outcome = {} as Outcome;
  outcome.promise = new Promise((resolve, reject) => Object.assign(outcome, { resolve, reject }));
  // The application may never ask for it.
  outcome.promise.catch(() => undefined);
  return outcome;
}

export interface Confirmations {
  stored(entry: Entry): Promise<{ seq: number }>;
  /** Must be called before the entry leaves the outbox. */
  confirm(cmid: string, seq: number): void;
  /** Must be called with every change of the outbox. */
  update(entries: readonly Entry[]): void;
}

export function confirmations(): Confirmations {
  /** For the entries in the outbox, by cmid. */
  let current = new Map<string, Outcome>();
  const byEntry = new WeakMap<Entry, Outcome>();

  return {
    stored: (entry) => (byEntry.get(entry) ?? current.get(entry.cmid))?.promise ?? Promise.reject(gone()),
    confirm: (cmid, seq) => current.get(cmid)?.resolve({ seq }),
    update(entries) {
      const previous = current;
      current = new Map();
      for (const entry of entries) {
        const { cmid, seq, error } = entry;
        const known = previous.get(cmid);
        // An entry whose upload failed is retried under the same cmid.
        const outcome = known && (error || !known.hasFailed) ? known : newOutcome();
        outcome.hasFailed = Boolean(error);
        previous.delete(cmid);
        current.set(cmid, outcome);
        byEntry.set(entry, outcome);
        if (seq !== undefined) outcome.resolve({ seq });
        else if (error) outcome.reject(errorFrom(error));
      }
      for (const { reject } of previous.values()) reject(gone());
    },
  };
}

// Runs asynchronous tasks one at a time, as the library requires for key claims, key sharing and its outgoing requests.

import { RequestError } from '../codes';

export class TaskQueue {
  closed = false;
  private last: Promise<unknown> = Promise.resolve();

  run<T>(task: () => Promise<T>): Promise<T> {
    const result = this.last.then(() => (this.closed ? Promise.reject(new RequestError('busy', 'encryption was closed')) : task()));
    this.last = result.catch(() => undefined);
    return result;
  }

  /** Waits for the running task, and rejects the others. */
  async close(): Promise<void> {
    this.closed = true;
    await this.last;
  }
}

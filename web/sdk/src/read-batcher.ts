// Combines the reads that a screen starts together into one request.

import type { Auth } from './auth';
import { RequestError } from './codes';
import { queryString } from './http';
import type { ReadResponses } from './types';

const PATHS_MAX = 100;
const BATCHABLE =
  /^\/v1\/(users|pictures|bots|assistant|me\/affiliations|files\/[^/]+|rooms\/[^/]+\/(access|assistant(\/answers)?|members|posting|receipts|retention|streams|threads|forwards\/\d+|messages\/\d+\/preview))$/;

type Read = [path: string, resolve: (result: unknown) => void];

/** After `new ReadBatcher(client.auth)`, reads that `POST /v1/batch` accepts share a request if they start in the same task. */
export class ReadBatcher {
  private readonly auth: Auth;
  private readonly queue: Read[] = [];
  private readonly holds = new Set<object>();

  constructor(auth: Auth) {
    this.auth = auth;
    auth.intercept = (path, asking): Promise<unknown> | undefined => {
      if (asking?.method || !BATCHABLE.test(path)) return undefined;
      this.schedule();
      return new Promise((resolve) => this.queue.push([path + queryString(asking?.query), resolve]));
    };
  }

  /** Collects reads until the returned function is called. */
  hold(): () => void {
    const release = (): void => {
      this.holds.delete(release);
      this.schedule();
    };
    this.holds.add(release);
    return release;
  }

  /** Sends the collected reads, even during a hold. It never rejects. */
  async flush(): Promise<void> {
    const reads = this.queue.splice(0, PATHS_MAX);
    if (this.queue.length > 0) void this.flush();
    const body = { paths: reads.map(([path]) => path) };
    let batch: ReadResponses | undefined;
    try {
      if (reads.length > 1) batch = await this.auth.ask<ReadResponses>('/v1/batch', { method: 'POST', body });
    } catch (error) {
      return reads.forEach(([, resolve]) => resolve(Promise.reject(error)));
    }
    reads.forEach(([path, resolve], index) => {
      const response = batch?.responses[index];
      if (response?.status === 200) resolve(response.body);
      else if (response?.status === 404) resolve(Promise.reject(new RequestError('not_found', response.body.detail as string)));
      // Other errors need their headers, or a new token.
      else resolve(this.auth.ask(path, { method: 'GET' }));
    });
  }

  private schedule(): void {
    setTimeout(() => {
      if (this.holds.size === 0) void this.flush();
    });
  }
}

// A deadline for work that may never finish.

import { RequestError } from './codes';

/** Rejects with a temporary error after `ms`. `subject` names the work in the error's message. */
export function withTimeout<T>(work: T | Promise<T>, ms: number, subject: string): Promise<T> {
  let timer: ReturnType<typeof setTimeout>;
  return new Promise<T>((resolve, reject) => {
    timer = setTimeout(() => reject(new RequestError('offline', `${subject} timed out after ${ms / 1000} s`)), ms);
    Promise.resolve(work).then(resolve, reject);
  }).finally(() => clearTimeout(timer));
}

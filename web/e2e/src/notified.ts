// Users with the SDK's notification methods and a push subscription.

import { NotificationsApi } from '@hubbub/sdk';
import { vi } from 'vitest';
import { ask } from '../../sdk/src/rest';
import { Api, type Person } from './api';
import type { PushDevice, PushService } from './push-service';

export const LOOPBACK = { HUBBUB_OUTBOUND_ALLOW: '127.0.0.1/32' };

export type Notified = Person & { notify: NotificationsApi; device: PushDevice };

export const notificationsOf = (url: string, person: Person | null): NotificationsApi =>
  new NotificationsApi((path, options) => ask(url, path, person?.access ?? null, options));

/** Retries an assertion. Unlike `expect.poll`, it also works in hooks and concurrent tests. */
export const until = <T>(check: () => T | Promise<T>): Promise<T> => vi.waitFor(check, { interval: 100 });

export async function subscribed(url: string, service: PushService, display: string): Promise<Notified> {
  const person = await new Api(url).person(display);
  const notify = notificationsOf(url, person);
  const device = service.device((await until(() => notify.capabilities())).vapid_key);
  await notify.subscribe(device.subscription);
  return { ...person, notify, device };
}

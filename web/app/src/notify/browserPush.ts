// This browser's push subscription and its displayed notifications.

import type { NotificationsApi, RoomId } from '@hubbub/sdk';
import { create } from 'zustand';
import { getApp } from '../model/state';

/** `local`: the push service is unreachable, so open pages show the notifications. */
export type PushState = 'unsupported' | 'blocked' | 'local' | 'off' | 'on';

const SUBSCRIBE_TIMEOUT_MS = 30_000;
const isSupported = (): boolean => 'serviceWorker' in navigator && 'PushManager' in window && 'Notification' in window;
/** Holds `off`, `local`, or the id and endpoint of the subscription. It outlives a sign-out, so the next sign-in subscribes again. */
const choiceKey = (): string => `hubbub.push.${getApp().me}`;
const choice = (): string[] => (localStorage.getItem(choiceKey()) ?? '').split(' ');

/** `devices` counts the user's subscriptions on all devices. */
export const usePush = create<{ state: PushState; devices: number }>(() => ({ state: 'off', devices: 0 }));

export const isUndecided = (): boolean => isSupported() && Notification.permission !== 'denied' && choice()[0] === '';
export const decline = (): void => localStorage.setItem(choiceKey(), 'off');

/** How notifications reach this browser. It reads the stored choice, which another tab may have changed. */
export function deliveryMode(): 'push' | 'local' | 'none' {
  if (!isSupported() || Notification.permission !== 'granted') return 'none';
  if (choice().length > 1) return usePush.getState().state === 'local' ? 'local' : 'push';
  return choice()[0] === 'local' ? 'local' : 'none';
}

/** The service worker treats it as a push, so that both kinds share one notification per room. */
export async function showLocally(message: {
  type: 'message' | 'reminder' | 'call' | 'call_handled' | 'test';
  room: RoomId;
  seq: number;
  title?: string;
  body?: string;
  silent?: boolean;
}): Promise<void> {
  (await registration())?.active?.postMessage({ show: message });
}

/** Call it from a click: browsers ask for permission only then. */
export async function enablePush(api: NotificationsApi): Promise<void> {
  if ((await Notification.requestPermission()) === 'granted' && choice().length === 1) localStorage.setItem(choiceKey(), 'local');
  await refreshPush(api);
}

export async function disablePush(api: NotificationsApi): Promise<void> {
  const [id = ''] = choice();
  if ((await api.subscriptions()).subscriptions.some((each) => each.id === id)) await api.unsubscribe(id);
  decline();
  await dropSubscription();
  await refreshPush(api);
}

/** Registers the subscription again if the login, the endpoint or the server's key has changed. */
export async function refreshPush(api: NotificationsApi): Promise<void> {
  // Subscribing signals every tab to refresh, and they must not read the choice before it is stored.
  const refresh = (): Promise<void> => reconcile(api);
  await (isSupported() ? navigator.locks.request('hubbub.push', refresh) : refresh());
}

async function reconcile(api: NotificationsApi): Promise<void> {
  const known = new Set((await api.subscriptions()).subscriptions.map(({ id }) => id));
  const show = (state: PushState): void => usePush.setState({ state, devices: known.size });
  if (!isSupported()) return show('unsupported');
  if (Notification.permission === 'denied') return show('blocked');
  if (deliveryMode() === 'none') return show('off');
  const key = (await api.capabilities()).vapid_key;
  const timeout = new Promise<undefined>((resolve) => setTimeout(resolve, SUBSCRIBE_TIMEOUT_MS));
  const subscription = await Promise.race([subscribe(key).catch(() => undefined), timeout]);
  // The user can turn notifications off while the push service is being tried.
  if (deliveryMode() === 'none') return show('off');
  if (!subscription) return show('local');
  const [id = '', endpoint] = choice();
  if (!known.has(id) || endpoint !== subscription.endpoint) {
    const created = await api.subscribe(subscription).catch((error: unknown) => {
      show('local');
      throw error;
    });
    localStorage.setItem(choiceKey(), `${created.id} ${subscription.endpoint}`);
    known.add(created.id);
  }
  return show('on');
}

async function subscribe(applicationServerKey: string): Promise<PushSubscription> {
  const { pushManager } = await navigator.serviceWorker.ready;
  const options = { userVisibleOnly: true, applicationServerKey };
  return pushManager.subscribe(options).catch(async (error: unknown) => {
    // An existing subscription has another key.
    if (!(error instanceof DOMException && error.name === 'InvalidStateError')) throw error;
    await dropSubscription();
    return pushManager.subscribe(options);
  });
}

export async function dropSubscription(): Promise<void> {
  const subscription = await (await registration())?.pushManager.getSubscription();
  await subscription?.unsubscribe();
}

export async function closeNotifications(isObsolete: (message: { room: RoomId; seq: number }) => boolean): Promise<void> {
  for (const shown of (await (await registration())?.getNotifications()) ?? []) {
    if (isObsolete(shown.data as { room: RoomId; seq: number })) shown.close();
  }
}

async function registration(): Promise<ServiceWorkerRegistration | undefined> {
  return isSupported() && Notification.permission === 'granted' ? navigator.serviceWorker.getRegistration() : undefined;
}

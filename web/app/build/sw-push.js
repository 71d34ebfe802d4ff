// The service worker's notifications: one per room, showing its newest message. The build appends this file to sw.js.

/** @typedef {{ type: 'message' | 'clear' | 'test' | 'call' | 'call_handled' | 'call_missed' | 'report' | 'reminder', room: string, seq: number, title?: string, body?: string, silent?: boolean }} Push */

const worker = /** @type {ServiceWorkerGlobalScope} */ (/** @type {unknown} */ (self));

/** @typedef {Partial<Record<Push['type'], string>>} Texts */
/** @type {Record<string, Texts> & { en: Texts }} */
const FALLBACK_TEXT = {
  en: {
    message: 'New message',
    test: 'Notifications are working',
    call: 'Incoming call',
    call_missed: 'Missed call',
    report: 'A message was reported',
    reminder: 'Reminder',
  },
  de: {
    message: 'Neue Nachricht',
    test: 'Benachrichtigungen funktionieren',
    call: 'Eingehender Anruf',
    call_missed: 'Verpasster Anruf',
    report: 'Eine Nachricht wurde gemeldet',
    reminder: 'Erinnerung',
  },
  ar: {
    message: 'رسالة جديدة',
    test: 'الإشعارات تعمل',
    call: 'مكالمة واردة',
    call_missed: 'مكالمة فائتة',
    report: 'تم الإبلاغ عن رسالة',
    reminder: 'تذكير',
  },
};

/** @type {(push: Push) => string | undefined} */
const fallbackText = ({ type }) => (FALLBACK_TEXT[navigator.language.slice(0, 2)] ?? FALLBACK_TEXT.en)[type];

/**
 * TypeScript's library lacks `renotify`.
 * @type {(title: string, options: NotificationOptions & { renotify: boolean }) => Promise<void>}
 */
const notify = (title, options) => worker.registration.showNotification(title, options);

const SERVER_SCOPE = '00000000-0000-0000-0000-000000000000';
const OTHER_PAGES = /^(v1|docs|email|join|oidc|reset|setup)|^[^/?]*\./;

// Each push reads the notification that the previous one showed, so they are handled one at a time.
let pushes = Promise.resolve();

/** @type {(event: ExtendableEvent, push: Push) => void} */
function enqueue(event, push) {
  pushes = pushes.catch(() => undefined).then(() => showPush(push));
  event.waitUntil(pushes);
}

worker.addEventListener('push', (event) => event.data && enqueue(event, event.data.json()));

// A page without Web Push passes on the messages from its socket.
worker.addEventListener('message', (event) => {
  if (event.data?.show) enqueue(event, event.data.show);
});

worker.addEventListener('notificationclick', (event) => {
  const { room, seq, path } = event.notification.data;
  event.notification.close();
  event.waitUntil(openMessage(path ?? (seq ? `r/${room}/${seq}` : '')));
});

/** @type {(push: Push) => Promise<void>} */
async function showPush(push) {
  if (push.type.startsWith('call')) return showCall(push);
  if (push.type === 'report') return showReport(push);
  if (push.type === 'reminder') return showReminder(push);
  const [shown] = await worker.registration.getNotifications({ tag: push.room });
  if (push.type === 'clear') {
    if (shown && shown.data.seq <= push.seq) shown.close();
    return;
  }
  // Pushes can arrive twice and out of order.
  const earlier = shown?.data.seqs ?? [];
  const seqs = [...new Set([...earlier, push.seq])].slice(-100);
  const newest = shown && shown.data.seq > push.seq ? shown.data : push;
  const title = newest.title ?? 'Hubbub';
  await notify(seqs.length > 1 ? `(${seqs.length > 99 ? '99+' : seqs.length}) ${title}` : title, {
    body: newest.body ?? fallbackText(push),
    icon: 'icon.svg',
    tag: push.room,
    silent: push.silent,
    renotify: push.type === 'test' || !earlier.includes(push.seq),
    data: { ...newest, seqs },
  });
}

/** A call has its own notification, so that a message cannot replace it. @type {(push: Push) => Promise<void>} */
async function showCall(push) {
  const [tag, isRinging] = [`call:${push.room}`, push.type === 'call'];
  const [shown] = await worker.registration.getNotifications({ tag });
  if (shown && (shown.data.seq > push.seq || (isRinging && shown.data.seq === push.seq))) return;
  if (push.type === 'call_handled') return shown?.close();
  await notify(push.title ?? 'Hubbub', {
    body: fallbackText(push),
    icon: 'icon.svg',
    tag,
    renotify: isRinging,
    requireInteraction: isRinging,
    data: push,
  });
}

/** One notification per queue. It has no `seq`, so reading a room does not close it. @type {(push: Push) => Promise<void>} */
function showReport(push) {
  return notify('Hubbub', {
    body: fallbackText(push),
    icon: 'icon.svg',
    tag: `report:${push.room}`,
    renotify: true,
    data: { path: push.room === SERVER_SCOPE ? 'admin/moderation' : `workspace/${push.room}/moderation` },
  });
}

/** It has no `seq`, so reading the room does not close it. @type {(push: Push) => Promise<void>} */
function showReminder(push) {
  const path = `r/${push.room}/${push.seq}`;
  return notify([fallbackText(push), push.title].filter(Boolean).join(': '), {
    body: push.body,
    icon: 'icon.svg',
    tag: `reminder:${path}`,
    silent: push.silent,
    renotify: true,
    data: { path },
  });
}

/** @type {(path: string) => Promise<unknown>} */
async function openMessage(path) {
  const { scope } = worker.registration;
  const pages = await worker.clients.matchAll({ type: 'window', includeUncontrolled: true });
  // Only the chat listens for the message below. It navigates without a reload, which keeps uploads running.
  const chat = pages.find(({ url }) => url.startsWith(scope) && !OTHER_PAGES.test(url.slice(scope.length)));
  if (!chat) return worker.clients.openWindow(scope + path);
  if (path) chat.postMessage({ open: `/${path}` }, []);
  return chat.focus();
}

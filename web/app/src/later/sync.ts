// Keeps both lists current, and alerts the user when a reminder fires or a scheduled message fails.

import { LaterApi, watchList, type Reminder } from '@hubbub/sdk';
import { coalesced } from '../model/coalesced';
import type { Engine } from '../model/engine';
import { roomLabel } from '../model/names';
import { getApp, toast } from '../model/state';
import { announce } from '../notify/alert';
import { say } from '../words';
import { hasFailed, isDue, useLater } from './store';

const keyOf = ({ room, seq, at }: Reminder): string => `${room}/${seq}/${at}`;

/** Returns a function that stops it. */
export function syncLater(engine: Engine): () => void {
  const api = new LaterApi(engine.client.auth.ask);
  let isRunning = true;
  const loadScheduled = coalesced(async () => {
    const scheduled = await api.scheduled();
    if (!isRunning) return;
    const known = (useLater.getState().scheduled ?? scheduled).filter(hasFailed).map(({ id, at }) => `${id}/${at}`);
    useLater.setState({ scheduled });
    if (scheduled.filter(hasFailed).some(({ id, at }) => !known.includes(`${id}/${at}`))) toast(say('later.failed'));
  });
  const loadReminders = coalesced(async () => {
    const reminders = await api.reminders();
    if (!isRunning) return;
    const known = (useLater.getState().reminders ?? reminders).filter(isDue).map(keyOf);
    useLater.setState({ reminders });
    for (const { room, seq, at, message } of reminders.filter((each) => isDue(each) && !known.includes(keyOf(each)))) {
      if (!message) continue;
      toast(say('later.due', { name: roomLabel(getApp(), room) ?? '' }));
      await announce(engine.client, { room, seq, at }, 'reminder');
    }
  });
  loadScheduled();
  loadReminders();
  const stops = [watchList(engine.client, 'scheduled', loadScheduled), watchList(engine.client, 'reminders', loadReminders)];
  return () => {
    isRunning = false;
    for (const stop of stops) stop();
    if (getApp().phase === 'out') useLater.setState({}, true);
  };
}

// Whether do not disturb or quiet hours apply now.

import type { NotifyPreferences } from '@hubbub/sdk';

export function isQuietTime({ paused_until, quiet_hours: hours }: NotifyPreferences): boolean {
  if (Date.now() < paused_until) return true;
  if (!hours?.enabled) return false;
  const now = new Date().toLocaleTimeString('en-GB', { timeZone: hours.time_zone, timeStyle: 'short' });
  return hours.start <= hours.end ? hours.start <= now && now < hours.end : hours.start <= now || now < hours.end;
}

// The sound of an incoming call.

import type { NotifyPreferences, RoomId } from '@hubbub/sdk';

export function isSilenced({ rooms, paused_until, quiet_hours: hours }: NotifyPreferences, room: RoomId): boolean {
  if (Date.now() < paused_until || rooms.some((each) => each.room === room && each.muted)) return true;
  if (!hours?.enabled) return false;
  const now = new Date().toLocaleTimeString('en-GB', { timeZone: hours.time_zone, timeStyle: 'short' });
  return hours.start <= hours.end ? hours.start <= now && now < hours.end : hours.start <= now || now < hours.end;
}

/** Returns a function that stops it. Browsers play nothing on a page that the user has not touched. */
export function ring(): (() => void) | undefined {
  if (navigator.userActivation?.hasBeenActive === false) return undefined;
  const context = new AudioContext();
  const chime = (): void => {
    for (const [index, frequency] of [660, 880, 660, 880].entries()) {
      const at = context.currentTime + index * 0.2;
      const [tone, volume] = [new OscillatorNode(context, { frequency }), new GainNode(context)];
      volume.gain.setValueAtTime(0.15, at).exponentialRampToValueAtTime(0.001, at + 0.4);
      tone.connect(volume).connect(context.destination);
      tone.start(at);
      tone.stop(at + 0.4);
    }
  };
  chime();
  const timer = setInterval(chime, 2_500);
  return () => {
    clearInterval(timer);
    void context.close();
  };
}

// The sound of an incoming call.

import { canPlay, playTones } from '../notify/sound';

/** Returns a function that stops it. */
export function ring(): (() => void) | undefined {
  if (!canPlay()) return undefined;
  const context = new AudioContext();
  const chime = (): void => playTones(context, [660, 880, 660, 880]);
  chime();
  const timer = setInterval(chime, 2_500);
  return () => {
    clearInterval(timer);
    void context.close();
  };
}

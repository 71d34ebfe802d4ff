// Synthesised sounds, and this browser's switch for the message sound.

const ITEM = 'hubbub.sound';
const MESSAGE_SOUND_MS = 1_500;
let playing = false;

export const isSoundOn = (): boolean => localStorage.getItem(ITEM) !== 'off';
export const setSoundOn = (on: boolean): void => localStorage.setItem(ITEM, on ? 'on' : 'off');

/** Browsers play nothing on a page that the user has not touched. */
export const canPlay = (): boolean => navigator.userActivation?.hasBeenActive !== false;

export const isPlaying = (): boolean => playing;

export function playTones(context: AudioContext, frequencies: number[]): void {
  for (const [index, frequency] of frequencies.entries()) {
    const at = context.currentTime + index * 0.2;
    const [tone, volume] = [new OscillatorNode(context, { frequency }), new GainNode(context)];
    volume.gain.setValueAtTime(0.15, at).exponentialRampToValueAtTime(0.001, at + 0.4);
    tone.connect(volume).connect(context.destination);
    tone.start(at);
    tone.stop(at + 0.4);
  }
}

/** A burst of messages makes one sound. */
export function playMessageSound(): void {
  if (playing) return;
  const context = new AudioContext();
  playing = true;
  playTones(context, [784, 1047]);
  setTimeout(() => {
    playing = false;
    void context.close();
  }, MESSAGE_SOUND_MS);
}

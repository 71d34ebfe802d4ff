// Records the microphone and measures its loudness for the waveform.

import type { Attachment } from '@hubbub/sdk';

export const WAVEFORM_BARS = 48;
const SAMPLE_MS = 80;
/** AAC plays everywhere, but not every browser records it. */
const FORMATS = { 'audio/mp4;codecs=mp4a.40.2': 'm4a', 'audio/webm;codecs=opus': 'webm', 'audio/mp4': 'm4a' };

export interface VoiceRecording {
  file: File;
  details: Pick<Attachment, 'duration_ms' | 'waveform'>;
}

/** Reduces levels to bars from 0 to 100, relative to the loudest. */
export function waveformOf(levels: readonly number[]): number[] {
  const step = levels.length / WAVEFORM_BARS;
  const bars = Array.from({ length: WAVEFORM_BARS }, (_, bar) =>
    Math.max(0, ...levels.slice(Math.floor(bar * step), Math.ceil((bar + 1) * step))),
  );
  const peak = Math.max(0.02, ...bars);
  return bars.map((level) => Math.round((level / peak) * 100));
}

/** Returns a function that releases the microphone and yields the recording. */
export async function record(
  name: string,
  onSample: (levels: readonly number[], ms: number) => void,
): Promise<() => Promise<VoiceRecording>> {
  const [type, extension] = Object.entries(FORMATS).find(([format]) => MediaRecorder.isTypeSupported(format)) ?? ['audio/ogg', 'ogg'];
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true });
  const recorder = new MediaRecorder(stream, { mimeType: type });
  const context = new AudioContext();
  const analyser = new AnalyserNode(context, { fftSize: 4096 });
  context.createMediaStreamSource(stream).connect(analyser);
  const [levels, samples, started] = [[] as number[], new Float32Array(analyser.fftSize), performance.now()];
  const elapsed = (): number => Math.round(performance.now() - started);
  const timer = setInterval(() => {
    analyser.getFloatTimeDomainData(samples);
    levels.push(Math.hypot(...samples) / Math.sqrt(samples.length));
    onSample(levels, elapsed());
  }, SAMPLE_MS);
  // The event fires once, when the recorder stops or the microphone is unplugged.
  const result = new Promise<VoiceRecording>((resolve) => {
    recorder.ondataavailable = ({ data }): void => {
      clearInterval(timer);
      for (const track of stream.getTracks()) track.stop();
      void context.close();
      resolve({
        file: new File([data], `${name}.${extension}`, { type }),
        details: { duration_ms: elapsed(), waveform: waveformOf(levels) },
      });
    };
  });
  recorder.start();
  return () => {
    if (recorder.state !== 'inactive') recorder.stop();
    return result;
  };
}

// This device's microphone, camera and shared screen.

import { Emitter } from '../emitter';
import { CallError, problemOf, type CallProblem } from './problems';

/** In the order of a mesh connection's media sections. */
export const SOURCES = ['microphone', 'camera', 'screen'] as const;
export type Source = (typeof SOURCES)[number];
export type Tracks = Readonly<Partial<Record<Source, MediaStreamTrack>>>;

const CAMERA = { width: { ideal: 960 }, height: { ideal: 540 }, frameRate: { ideal: 24 } };

export class LocalMedia extends Emitter<{ change: undefined; lost: Source }> {
  tracks: Tracks = {};
  muted = false;
  /** Device ids. The default device replaces one that is missing. */
  readonly devices: Partial<Record<Source, string>> = {};
  /** A capture that finishes after a later request for the same source is discarded. */
  private readonly requests: Partial<Record<Source, symbol>> = {};

  /** Opens the microphone and the camera with one permission prompt. If only one of them works, it keeps that one and throws. */
  async open(camera: boolean): Promise<void> {
    if (!camera) return this.enable('microphone');
    try {
      await this.capture(['microphone', 'camera']);
    } catch (error) {
      if (problemOf(error) === 'insecure_origin') throw error;
      const wanted = (['microphone', 'camera'] as const).filter((source) => this.requests[source]);
      for (const result of await Promise.allSettled(wanted.map((source) => this.enable(source)))) {
        if (result.status === 'rejected') throw result.reason;
      }
    }
  }

  /** Starts the source, or switches it to another device. */
  enable(source: Source, device?: string): Promise<void> {
    if (device) this.devices[source] = device;
    // Phones cannot open two cameras at once.
    if (source === 'camera') this.disable(source);
    return this.capture([source]);
  }

  /** Releases the device, which turns a camera's light off. */
  disable(source: Source): void {
    this.requests[source] = undefined;
    this.replace(source, undefined);
  }

  setMuted(muted: boolean): void {
    this.muted = muted;
    if (this.tracks.microphone) this.tracks.microphone.enabled = !muted;
    this.emit('change', undefined);
  }

  close(): void {
    for (const source of SOURCES) this.disable(source);
  }

  private async capture(sources: [Source, ...Source[]]): Promise<void> {
    if (!navigator.mediaDevices) throw new CallError('insecure_origin');
    const request = Symbol();
    for (const source of sources) this.requests[source] = request;
    const stream = await this.getStream(sources).catch((error: Error) => {
      throw new CallError(deviceProblem(error, sources[0]), error);
    });
    for (const source of sources) {
      const [track] = source === 'microphone' ? stream.getAudioTracks() : stream.getVideoTracks();
      if (this.requests[source] === request) this.replace(source, track);
      else track?.stop();
    }
  }

  private async getStream(sources: Source[]): Promise<MediaStream> {
    if (sources.includes('screen')) return navigator.mediaDevices.getDisplayMedia({ video: { frameRate: { max: 15 } } });
    const open = ({ microphone, camera }: LocalMedia['devices']): Promise<MediaStream> =>
      navigator.mediaDevices.getUserMedia({
        audio: sources.includes('microphone') && { deviceId: microphone ? { exact: microphone } : undefined },
        video: sources.includes('camera') && { ...CAMERA, deviceId: camera ? { exact: camera } : undefined },
      });
    return open(this.devices).catch((error: Error) => (error.name === 'OverconstrainedError' ? open({}) : Promise.reject(error)));
  }

  private replace(source: Source, track: MediaStreamTrack | undefined): void {
    this.tracks[source]?.stop();
    this.tracks = { ...this.tracks, [source]: track };
    if (track && source === 'microphone') track.enabled = !this.muted;
    track?.addEventListener('ended', () => {
      this.disable(source);
      this.emit('lost', source);
    });
    this.emit('change', undefined);
  }
}

function deviceProblem({ name }: Error, source: Source): CallProblem {
  if (source === 'screen') return 'screen_denied';
  if (name === 'NotFoundError') return `no_${source}`;
  return name === 'NotReadableError' || name === 'AbortError' ? 'device_busy' : 'permission_denied';
}

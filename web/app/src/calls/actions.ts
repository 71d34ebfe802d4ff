// Joins calls and turns their failures into sentences.

import type { Client, RoomId } from '@hubbub/sdk';
import { CallSession, LocalMedia, problemOf, type JoinOptions } from '@hubbub/sdk/calls';
import { toast } from '../model/state';
import { sentence } from '../words/errors';
import { t } from '../words/features/calls';
import { useCalls } from './store';

export const DEVICES = ['microphone', 'camera'] as const;
export const deviceKey = (source: string): string => `hubbub.call.${source}`;

export function explain(error: unknown): string {
  const problem = problemOf(error);
  return problem ? t(problem) : sentence(error, { not_found: t('ended') });
}

/** Shows why a device action failed, until the next one. */
export function attempt(action: Promise<unknown>): void {
  useCalls.setState({ warning: undefined });
  action.catch((error: unknown) => useCalls.setState({ warning: explain(error) }));
}

export function createMedia(): LocalMedia {
  const media = new LocalMedia();
  for (const source of DEVICES) media.devices[source] = localStorage.getItem(deviceKey(source)) ?? undefined;
  media.on('lost', (source) => {
    // After a headset is unplugged, the default microphone takes over. Another camera could show what the user does not expect.
    if (source === 'microphone') attempt(media.enable(source));
    if (source === 'camera') useCalls.setState({ warning: t('no_camera') });
  });
  return media;
}

/** Leaves the current call first. */
export function joinCall(client: Client, room: RoomId, options: JoinOptions, media: LocalMedia = createMedia()): void {
  useCalls.getState().active?.session.leave();
  const session = new CallSession(client, room, media, options);
  session.on('change', (view) => useCalls.setState({ active: { session, view } }));
  session.on('end', ({ reason, error }) => {
    useCalls.setState({ active: undefined, warning: undefined, failure: reason === 'failed' ? explain(error) : undefined });
    if (reason !== 'left' && reason !== 'failed') toast(t(reason));
  });
  useCalls.setState({ active: { session, view: session.view }, checking: undefined });
  void session.join();
}

// What files need on every signed-in page, whichever room is open.

import { useEffect, type ReactNode } from 'react';
import type { Engine } from '../model/engine';
import { getApp } from '../model/state';
import { useEngine } from '../model/use';
import { stop, usePlayback } from './playback';
import { media } from './slots';
import { useFiles } from './store';

const VoicePlayer = media.optional<object>((module) => module.VoicePlayer);

/** Uploads end with the page, so the captions of unsent messages return to their drafts. */
function saveCaptions(engine: Engine): void {
  const waiting = new Map(useFiles.getState().uploads.map(({ message, composer }) => [message, composer]));
  for (const [message, composer] of [...waiting].reverse())
    if (message?.text) engine.setDraft(composer, `${message.text}\n${getApp().drafts[composer] ?? ''}`.trim());
}

export function FilesLayer(): ReactNode {
  const engine = useEngine();
  useEffect(() => {
    const onHide = ({ persisted }: PageTransitionEvent): void => {
      if (!persisted) saveCaptions(engine);
    };
    addEventListener('pagehide', onHide);
    return () => removeEventListener('pagehide', onHide);
  }, [engine]);
  useEffect(() => stop, []);
  return usePlayback(({ note }) => Boolean(note)) && <VoicePlayer />;
}

// What files need on every signed-in page, whichever room is open.

import { useEffect, type ReactNode } from 'react';
import { stop, usePlayback } from './playback';
import { media } from './slots';

const VoicePlayer = media.optional<object>((module) => module.VoicePlayer);

export function FilesLayer(): ReactNode {
  useEffect(() => stop, []);
  return usePlayback(({ note }) => Boolean(note)) && <VoicePlayer />;
}

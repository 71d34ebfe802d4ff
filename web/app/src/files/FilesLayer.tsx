// What files need on every signed-in page, whichever room is open.

import { useEffect, type ReactNode } from 'react';
import { stop, usePlayback } from './playback';
import { useFileService } from './service';
import { media } from './slots';

const VoicePlayer = media.optional<object>((module) => module.VoicePlayer);

export function FilesLayer(): ReactNode {
  // Creating the service resumes the uploads of earlier pages.
  useFileService();
  useEffect(() => stop, []);
  return usePlayback(({ note }) => Boolean(note)) && <VoicePlayer />;
}

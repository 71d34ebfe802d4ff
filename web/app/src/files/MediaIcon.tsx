// The icons that only file screens use, kept out of the first load.

import type { ReactNode } from 'react';

const PATHS = {
  download: 'M12 4v11M7 10l5 5 5-5M5 20h14',
  folder: 'M3 7a2 2 0 0 1 2-2h4l2 3h8a2 2 0 0 1 2 2v7a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2Z',
  microphone: 'M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0ZM6 11a6 6 0 0 0 12 0M12 17v4',
  play: 'M8 5v14l11-7Z',
  pause: 'M9 5v14M15 5v14',
  sticker: 'M13 20H8a4 4 0 0 1-4-4V8a4 4 0 0 1 4-4h8a4 4 0 0 1 4 4v5l-7 7v-4a3 3 0 0 1 3-3h4',
} as const;

export function MediaIcon({ name }: { name: keyof typeof PATHS }): ReactNode {
  return (
    <svg aria-hidden="true" className="media-icon" viewBox="0 0 24 24">
      <path d={PATHS[name]} fill={name === 'play' ? 'currentColor' : 'none'} />
    </svg>
  );
}

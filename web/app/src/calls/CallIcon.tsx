// The icons that only calls use.

import type { ReactNode } from 'react';

const PATHS = {
  phone: 'M5 4h4l1.500 4.500L8 10.500a12 12 0 0 0 5.500 5.500l2-2.500L20 15v4l-1 1A16 16 0 0 1 4 5Z',
  hangUp: 'M2 13c5-6 15-6 20 0l-2 3-4-1.500V12a12 12 0 0 0-8 0v2.500L4 16Z',
  microphone: 'M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0ZM6 11a6 6 0 0 0 12 0M12 17v4',
  camera: 'M3 7h12v10H3ZM15 11l6-3v8l-6-3',
  screen: 'M3 5h18v12H3ZM8 21h8M12 14V8M9 11l3-3 3 3',
  expand: 'M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5',
  live: 'M12 12h.01M8.500 8.500a5 5 0 0 0 0 7M15.500 8.500a5 5 0 0 1 0 7M5.500 5.500a9 9 0 0 0 0 13M18.500 5.500a9 9 0 0 1 0 13',
} as const;

export function CallIcon({ name, off = false }: { name: keyof typeof PATHS; off?: boolean }): ReactNode {
  return (
    <svg aria-hidden="true" className="call-icon" viewBox="0 0 24 24">
      <path d={PATHS[name] + (off ? 'M3 3l18 18' : '')} />
    </svg>
  );
}

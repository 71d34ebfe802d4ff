// The modules that every signed-in page loads unasked. With their dependencies they form one chunk, which the size budget counts.

const MODULES = [
  'assistant/Dock.tsx',
  'audience/AudienceNotice.tsx',
  'calls/slots.tsx',
  'files/parts.ts',
  'later/composer.tsx',
  'notify/Notifications.tsx',
  'people/OutsiderBadge.tsx',
  'privacy/RetentionNotice.tsx',
  'room/Announcer.tsx',
  'room/FormatBar.tsx',
  'rooms/Alerts.tsx',
  'rooms/UnreadPointers.tsx',
  'sections/parts.ts',
  'threads/parts.ts',
  'unsent/parts.ts',
];

export const isSignedInModule = (id: string): boolean => MODULES.some((path) => id.endsWith(`/app/src/${path}`));

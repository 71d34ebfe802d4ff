// The picture of a user or a room.

import type { CSSProperties, ReactElement } from 'react';

/** The props of the `Avatar` part. */
export interface AvatarProps {
  /** The id of a user, or of a room in the inbox. */
  id: string;
  /** Empty while it loads. */
  name: string;
}

/** Gives each id a colour. The end of an id is its random part. */
export const hueStyle = (id: string): CSSProperties => ({ '--_hue': String(parseInt(id.slice(-4), 16) % 360 || 0) }) as CSSProperties;

/** Shows initials. It is decorative, because the name always stands beside it. */
export function Avatar({ id, name }: AvatarProps): ReactElement {
  const initials = name.match(/(?<![\p{L}\p{N}\p{M}'’])[\p{L}\p{N}]/gu)?.slice(0, 2) ?? [];
  return <span className="hubbub-avatar" aria-hidden="true" data-initials={initials.join('')} style={hueStyle(id)} />;
}

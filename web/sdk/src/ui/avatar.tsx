// The picture of a user or a room.

import { useContext, useState, type CSSProperties, type ReactElement, type ReactNode } from 'react';
import { usePicture } from '../react/profiles';
import { ClientContext } from '../react/provider';

/** The props of the `Avatar` part. */
export interface AvatarProps {
  /** The id of a user, or of a room in the inbox. */
  id: string;
  /** What `id` names. Defaults to `user`. */
  kind?: 'user' | 'room';
  /** Empty while it loads. */
  name: string;
}

/** Gives each id a colour. The end of an id is its random part. */
export const hueStyle = (id: string): CSSProperties => ({ '--_hue': String(parseInt(id.slice(-4), 16) % 360 || 0) }) as CSSProperties;

/** Shows the picture, or else initials. It is decorative, because the name always stands beside it. */
export function Avatar({ id, kind, name }: AvatarProps): ReactElement {
  const initials = name.match(/(?<![\p{L}\p{N}\p{M}'’])[\p{L}\p{N}]/gu)?.slice(0, 2) ?? [];
  const hasClient = useContext(ClientContext) !== null;
  return (
    <span className="hubbub-avatar" aria-hidden="true" data-initials={initials.join('')} style={hueStyle(id)}>
      {hasClient && <Picture id={id} kind={kind} />}
    </span>
  );
}

function Picture({ id, kind }: Omit<AvatarProps, 'name'>): ReactNode {
  const url = usePicture(id, kind);
  const [broken, setBroken] = useState<string>();
  return url && url !== broken && <img alt="" src={url} onError={() => setBroken(url)} />;
}

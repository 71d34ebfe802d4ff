// The picture of a user or room, or the children while there is none.

import { useState, type ReactNode } from 'react';
import { useFileService, usePictureLink } from './service';

/** `of` is `users/<id>` or `rooms/<id>`. */
export function Picture({ of, className, children }: { of: string; className: string; children?: ReactNode }): ReactNode {
  const { api, pictures } = useFileService();
  const link = usePictureLink(of);
  const [broken, setBroken] = useState('');
  if (!link || link === broken) return children;
  const onError = (): void => {
    setBroken(link);
    pictures.load(of, 0);
  };
  return <img alt="" data-picture={of} className={`picture ${className}`} src={api.url(link)} onError={onError} />;
}

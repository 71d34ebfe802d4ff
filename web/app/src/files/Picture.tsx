// The picture of a user or room, or the children while there is none.

import { useEffect, useState, type ReactNode } from 'react';
import { useFileService, useOnline } from './service';
import { useFiles } from './store';

/** `of` is `users/<id>` or `rooms/<id>`. */
export function Picture({ of, className, children }: { of: string; className: string; children?: ReactNode }): ReactNode {
  const { api, pictures } = useFileService();
  const online = useOnline();
  const link = useFiles((state) => state.pictures[of]);
  const [broken, setBroken] = useState('');
  useEffect(() => {
    if (online && !of.endsWith('/')) pictures.load(of);
  }, [pictures, of, online]);
  if (!link || link === broken) return children;
  const onError = (): void => {
    setBroken(link);
    pictures.load(of, 0);
  };
  return <img alt="" data-picture={of} className={`picture ${className}`} src={api.url(link)} onError={onError} />;
}

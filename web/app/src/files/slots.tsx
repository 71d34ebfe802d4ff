// Stand-ins for the file components, which load after the first paint. Until then, or if loading fails, they show their children.

import { useState, type ComponentProps, type ComponentType, type FC, type PropsWithChildren, type ReactNode } from 'react';
import { useSearchParams } from 'wouter';
import { chunk } from '../shell/lazy';
import type * as Parts from './parts';

export const parts = chunk(() => import('./parts'));
export const media = chunk(() => import('./media'));

function slot<Name extends Exclude<keyof typeof Parts, 'requireFiles'>>(
  name: Name,
): FC<PropsWithChildren<ComponentProps<(typeof Parts)[Name]>>> {
  return parts.optional((module) => module[name] as ComponentType<object>);
}

export const AttachMenu = slot('AttachMenu');
export const CustomEmojiGrid = slot('CustomEmojiGrid');
export const EmojiText = slot('EmojiText');
export const FilesLayer = slot('FilesLayer');
export const PendingUploads = slot('PendingUploads');
export const Picture = slot('Picture');
export const UploadTray = slot('UploadTray');

export const Attachments = media.lazy((module) => module.Attachments);
export const FilesPanel = media.lazy((module) => module.FilesTabs);

/** Once opened, it stays mounted with its list of files, for the browser's Forward button. */
export function Viewer(): ReactNode {
  const open = useSearchParams()[0].has('file');
  const [used, setUsed] = useState(open);
  if (open && !used) setUsed(true);
  const module = media.useModule(used);
  return module && <module.Viewer />;
}

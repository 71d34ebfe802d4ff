// The sticker packs to choose from: those of the user's workspaces, then the built-in one.

import type { ReactNode } from 'react';
import { t } from '../words/features/files';
import { useCustomEmoji } from './CustomEmoji';
import { useFileService } from './service';
import { BUILT_IN, type Sticker } from './stickers';

export function StickerPicker({ onPick }: { onPick: (sticker: Sticker) => void }): ReactNode {
  const { api } = useFileService();
  const stickers = [
    ...useCustomEmoji().flatMap(({ name, pack, url }) => (pack ? { name, pack, url: api.url(url) } : [])),
    ...BUILT_IN.map(({ name, url }) => ({ name: t(`sticker.${name}`), pack: 'Hubbub', url })),
  ];
  return (
    <div className="sticker-picker">
      {[...new Set(stickers.map(({ pack }) => pack))].map((pack) => (
        <section key={pack} aria-label={pack} className="image-grid">
          <h3>
            <bdi>{pack}</bdi>
          </h3>
          {stickers
            .filter((sticker) => sticker.pack === pack)
            .map((sticker) => (
              <button key={sticker.url} type="button" title={sticker.name} onClick={() => onPick(sticker)}>
                <img loading="lazy" src={sticker.url} alt={sticker.name} />
              </button>
            ))}
        </section>
      ))}
    </div>
  );
}

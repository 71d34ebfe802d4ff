// A voice note's controls. Its waveform shows and sets the position.

import type { ReactNode } from 'react';
import { numberOf, say } from '../words';
import { t } from '../words/features/files';
import { DownloadLink, FileCard } from './FileCard';
import { formatDuration } from './format';
import { MediaIcon } from './MediaIcon';
import { isCurrent, nextSpeed, seek, toggle, usePlayback, type Note } from './playback';
import { useAttachment } from './useAttachment';

const BARS_MAX = 100;

export function Waveform({ bars, played, children }: { bars: readonly number[]; played: number; children?: ReactNode }): ReactNode {
  return (
    <span className="waveform">
      {bars.slice(0, BARS_MAX).map((level, index, shown) => (
        <i key={index} data-played={index < played * shown.length || undefined} style={{ height: `${Math.min(level, 100)}%` }} />
      ))}
      {children}
    </span>
  );
}

export function VoiceNote(note: Note): ReactNode {
  const { attachment } = note;
  const info = useAttachment(attachment, 0);
  const unplayable = usePlayback((state) => state.unplayable.includes(attachment.id));
  if (info === null || unplayable) return <FileCard attachment={attachment} />;
  return (
    <div className="file-card voice-note" role="group" aria-label={say('upload.voiceNote')}>
      <VoiceControls {...note} />
      {info && <DownloadLink info={info} />}
    </div>
  );
}

export function VoiceControls(note: Note): ReactNode {
  const playing = usePlayback((state) => isCurrent(state, note) && state.playing);
  const ms = usePlayback((state) => (isCurrent(state, note) ? state.ms : 0));
  const speed = usePlayback((state) => `${numberOf(state.speed)}×`);
  // Recorded WebM does not state its duration.
  const duration = note.attachment.duration_ms ?? 0;
  return (
    <>
      <button type="button" className="round-button" aria-label={playing ? t('pause') : t('play')} onClick={() => toggle(note)}>
        <MediaIcon name={playing ? 'pause' : 'play'} />
      </button>
      <Waveform bars={note.attachment.waveform ?? []} played={ms / duration}>
        <input
          type="range"
          aria-label={t('position')}
          aria-valuetext={formatDuration(ms)}
          max={duration}
          step="any"
          value={ms}
          onChange={(event) => seek(note, event.target.valueAsNumber)}
        />
      </Waveform>
      <small>{formatDuration(ms || duration)}</small>
      <button
        type="button"
        className="icon-btn text-xs font-semibold"
        aria-label={t('speed', { speed })}
        title={t('speed', { speed })}
        onClick={nextSpeed}
      >
        {speed}
      </button>
    </>
  );
}

// Plays a voice note. Its waveform shows and sets the position.

import type { Attachment } from '@hubbub/sdk';
import { useRef, useState, type ReactNode } from 'react';
import { t } from '../words/features/files';
import { FileCard } from './FileCard';
import { formatDuration } from './format';
import { MediaIcon } from './MediaIcon';
import { useStableSource } from './useFile';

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

export function VoiceNote({ attachment, url }: { attachment: Attachment; url: string | undefined }): ReactNode {
  const audio = useRef<HTMLAudioElement>(null);
  const { src, failed, onError } = useStableSource(url);
  const [playing, setPlaying] = useState(false);
  const [ms, setMs] = useState(0);
  // Recorded WebM does not state its duration.
  const duration = attachment.duration_ms ?? 0;
  if (failed) return <FileCard attachment={attachment} />;
  const toggle = (): void => (playing ? audio.current?.pause() : void audio.current?.play().catch(() => undefined));
  const seek = (to: number): void => {
    if (audio.current) audio.current.currentTime = to / 1000;
    setMs(to);
  };
  return (
    <div className="file-card voice-note" role="group" aria-label={t('voiceNote')}>
      <audio
        ref={audio}
        src={src}
        preload="none"
        autoPlay={playing}
        onError={onError}
        onPlay={() => setPlaying(true)}
        onPause={() => setPlaying(false)}
        onEnded={() => setMs(0)}
        onTimeUpdate={(event) => setMs(event.currentTarget.currentTime * 1000)}
      />
      <button type="button" className="round-button" aria-label={playing ? t('pause') : t('play')} disabled={!src} onClick={toggle}>
        <MediaIcon name={playing ? 'pause' : 'play'} />
      </button>
      <Waveform bars={attachment.waveform ?? []} played={ms / duration}>
        <input
          type="range"
          aria-label={t('position')}
          aria-valuetext={formatDuration(ms)}
          max={duration}
          step="any"
          value={ms}
          onChange={(event) => seek(event.target.valueAsNumber)}
        />
      </Waveform>
      <small>{formatDuration(ms || duration)}</small>
    </div>
  );
}

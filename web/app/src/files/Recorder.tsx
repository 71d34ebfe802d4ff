// Covers the composer while a voice note is recorded.

import { useEffect, useEffectEvent, useRef, useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { toast } from '../model/state';
import { say } from '../words';
import { t } from '../words/features/files';
import { formatDuration } from './format';
import { record, WAVEFORM_BARS, waveformOf, type VoiceRecording } from './recording';
import { Waveform } from './VoiceNote';

interface RecorderProps {
  /** `send` is false if the user left the room while recording. The note then waits in that room's composer. */
  onRecorded: (recording: VoiceRecording, send: boolean) => void;
  onClose: () => void;
}

export function Recorder({ onRecorded, onClose }: RecorderProps): ReactNode {
  const [{ bars, ms }, setProgress] = useState({ bars: waveformOf([]), ms: 0 });
  const decision = useRef<'send' | 'discard' | null>(null);
  const finish = useEffectEvent((recording: VoiceRecording) => {
    if (decision.current !== 'discard' && ms > 0) onRecorded(recording, decision.current === 'send');
  });
  const fail = useEffectEvent(() => {
    toast(t('noMicrophone'));
    onClose();
  });
  useEffect(() => {
    const started = record(say('upload.voiceNote'), (levels, elapsed) =>
      setProgress({ bars: waveformOf(levels.slice(-WAVEFORM_BARS)), ms: elapsed }),
    );
    const stoppable = started.catch(() => fail());
    return (): void => void stoppable.then(async (stop) => stop && finish(await stop()));
  }, []);
  const close = (choice: 'send' | 'discard'): void => {
    decision.current = choice;
    onClose();
  };
  return (
    <div className="recorder" role="group" aria-label={t('recording')}>
      <button type="button" className="icon-btn" aria-label={t('discardRecording')} onClick={() => close('discard')}>
        <Icon name="trash" />
      </button>
      <span role="timer">{formatDuration(ms)}</span>
      <Waveform bars={bars} played={1} />
      <button type="button" autoFocus className="round-button" aria-label={t('sendRecording')} onClick={() => close('send')}>
        <Icon name="send" />
      </button>
    </div>
  );
}

// Plays the current voice note, and shows its controls while another page is open.

import { marksOf } from '@hubbub/sdk';
import { useEffect, useRef, type ReactNode } from 'react';
import { Link, useRoute } from 'wouter';
import { Icon } from '../components/Icon';
import { PersonName } from '../components/PersonName';
import { useApp } from '../model/state';
import { say } from '../words';
import { stop, usePlayback, type Note } from './playback';
import { useAttachment } from './useAttachment';
import { useStableSource } from './useFile';
import { VoiceControls } from './VoiceNote';

export function VoicePlayer(): ReactNode {
  const note = usePlayback((state) => state.note);
  const [, route] = useRoute('/r/:room/:seq?');
  if (!note) return null;
  const { room, user } = note.event;
  return (
    <>
      <Sound key={note.attachment.id} {...note} />
      {route?.room !== room && (
        <section className="voice-bar" aria-label={say('upload.voiceNote')}>
          <Link href={`/r/${room}`} className="truncate py-3.5 text-sm font-medium hover:underline">
            <PersonName id={user} />
          </Link>
          <VoiceControls {...note} />
          <button type="button" className="icon-btn" aria-label={say('close')} onClick={stop}>
            <Icon name="close" size={18} />
          </button>
        </section>
      )}
    </>
  );
}

function Sound({ attachment, event: { room, seq } }: Note): ReactNode {
  const audio = useRef<HTMLAudioElement>(null);
  const info = useAttachment(attachment, Infinity);
  const { src, failed, onError } = useStableSource(info?.url || undefined);
  const { playing, sought, speed } = usePlayback();
  const deleted = useApp(({ rooms }) => !rooms[room] || Boolean(marksOf(rooms[room].log, seq).deleted));
  const unplayable = failed || info === null;
  useEffect(() => {
    if (unplayable && navigator.onLine) usePlayback.setState((now) => ({ unplayable: [...now.unplayable, attachment.id] }));
    if (unplayable || deleted) stop();
  }, [unplayable, deleted, attachment.id]);
  // A renewed link also continues at the current position.
  useEffect(() => {
    const seconds = usePlayback.getState().ms / 1000;
    if (audio.current!.currentTime !== seconds) audio.current!.currentTime = seconds;
  }, [sought, src]);
  useEffect(() => {
    const element = audio.current!;
    element.playbackRate = speed;
    if (!playing) element.pause();
    else if (src)
      element
        .play()
        .catch((error: unknown) => error instanceof Error && error.name === 'NotAllowedError' && usePlayback.setState({ playing: false }));
  }, [playing, speed, src]);
  return (
    <audio
      ref={audio}
      src={src}
      onError={onError}
      onPlay={() => usePlayback.setState({ playing: true })}
      onPause={({ currentTarget }) => currentTarget.error ?? usePlayback.setState({ playing: false })}
      onEnded={stop}
      onTimeUpdate={({ currentTarget }) => currentTarget.readyState > 0 && usePlayback.setState({ ms: currentTarget.currentTime * 1000 })}
    />
  );
}

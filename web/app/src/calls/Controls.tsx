// The buttons and fields for this device's microphone, camera and screen.

import type { CallSession, LocalMedia, Source } from '@hubbub/sdk/calls';
import { useCallback, useEffect, useState, useSyncExternalStore, type ComponentProps, type ReactNode } from 'react';
import { SelectField } from '../components/Form';
import { say } from '../words';
import { t } from '../words/features/calls';
import { attempt, deviceKey, DEVICES } from './actions';
import { CallIcon } from './CallIcon';

export function useMedia(media: LocalMedia): Pick<LocalMedia, 'tracks' | 'muted'> {
  const subscribe = useCallback((notify: () => void) => media.on('change', notify), [media]);
  return { tracks: useSyncExternalStore(subscribe, () => media.tracks), muted: useSyncExternalStore(subscribe, () => media.muted) };
}

export function RoundButton({ label, ...button }: { label: string } & ComponentProps<'button'>): ReactNode {
  return <button type="button" className="call-button" aria-label={label} title={label} {...button} />;
}

export function SourceButtons({ media, screen = false }: { media: LocalMedia; screen?: boolean }): ReactNode {
  const { tracks, muted } = useMedia(media);
  const isAudible = Boolean(tracks.microphone) && !muted;
  const toggle = (source: Source): void => (tracks[source] ? media.disable(source) : attempt(media.enable(source)));
  const toggleMute = (): void => {
    media.setMuted(isAudible);
    if (!tracks.microphone) toggle('microphone');
  };
  return (
    <>
      <RoundButton label={t(isAudible ? 'mute' : 'unmute')} data-marked={!isAudible} onClick={toggleMute}>
        <CallIcon name="microphone" off={!isAudible} />
      </RoundButton>
      <RoundButton label={t(tracks.camera ? 'cameraOff' : 'cameraOn')} data-marked={!tracks.camera} onClick={() => toggle('camera')}>
        <CallIcon name="camera" off={!tracks.camera} />
      </RoundButton>
      {screen && 'getDisplayMedia' in (navigator.mediaDevices ?? {}) && (
        <RoundButton
          label={t(tracks.screen ? 'stopSharing' : 'share')}
          data-marked={Boolean(tracks.screen)}
          onClick={() => toggle('screen')}
        >
          <CallIcon name="screen" />
        </RoundButton>
      )}
    </>
  );
}

export function HangUp({ session }: { session: CallSession }): ReactNode {
  return (
    <RoundButton label={session.options.watch ? t('stopWatching') : say('call.hangUp')} data-danger onClick={() => session.leave()}>
      <CallIcon name="hangUp" />
    </RoundButton>
  );
}

export function DeviceFields({ media }: { media: LocalMedia }): ReactNode {
  const { tracks } = useMedia(media);
  const [devices, setDevices] = useState<MediaDeviceInfo[]>([]);
  // Browsers name the devices only once one is open.
  const isOpen = Boolean(tracks.microphone ?? tracks.camera);
  useEffect(() => {
    if (!isOpen) return;
    const list = (): void => void navigator.mediaDevices.enumerateDevices().then(setDevices);
    list();
    navigator.mediaDevices.addEventListener('devicechange', list);
    return () => navigator.mediaDevices.removeEventListener('devicechange', list);
  }, [isOpen, tracks]);
  const choose = (source: Source, device: string): void => {
    localStorage.setItem(deviceKey(source), device);
    attempt(media.enable(source, device));
  };
  return DEVICES.map((source) => {
    const choices = devices.filter(({ kind, label }) => label && kind === (source === 'camera' ? 'videoinput' : 'audioinput'));
    return (
      choices.length > 0 && (
        <SelectField
          key={source}
          label={t(source)}
          value={tracks[source]?.getSettings().deviceId ?? media.devices[source] ?? ''}
          onChange={(event) => choose(source, event.target.value)}
        >
          {choices.map(({ deviceId, label }) => (
            <option key={deviceId} value={deviceId}>
              {label}
            </option>
          ))}
        </SelectField>
      )
    );
  });
}

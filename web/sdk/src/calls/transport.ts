// What a session needs from a mesh or from LiveKit.

import type { Tracks } from './media';

export interface PeerMedia {
  /** `camera` and `screen` are present only while they are on. */
  tracks: Tracks;
  muted: boolean;
  speaking: boolean;
  connection: 'connecting' | 'connected' | 'failed';
}

export interface Transport {
  /** `lost` needs a new ticket and a new transport. */
  readonly health: 'up' | 'reconnecting' | 'lost';
  connect(): Promise<void>;
  /** The other participants. Media from anybody else must not be played. */
  setPeers(peers: string[]): void;
  mediaOf(peer: string): PeerMedia | undefined;
  /** Sends the current local tracks. */
  publish(): void;
  close(): void;
}

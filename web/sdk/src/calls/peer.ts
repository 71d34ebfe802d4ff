// The connection to one participant of a mesh. It has a fixed media section per source, so turning a source on needs no signalling.

import { SOURCES, type LocalMedia } from './media';
import { Negotiation, type NegotiationMessage } from './negotiation';
import type { PeerMedia } from './transport';

/** A peer reports its sources at every tick. Browsers take several seconds longer than this to notice a dead path. */
const SILENCE_MS = 1_500;
const RESEND_MS = 1_000;
const RESTART_MS = 10_000;
const FAILED_MS = 15_000;
const SPEECH_LEVEL = 0.02;
const SPEECH_HOLD_MS = 1_000;

interface Options {
  configuration: RTCConfiguration;
  media: LocalMedia;
  offers: boolean;
  send: (message: NegotiationMessage) => void;
  onChange: () => void;
  onSilence: () => void;
}

export class Peer {
  readonly negotiation: Negotiation;
  private readonly options: Options;
  private readonly connection: RTCPeerConnection;
  private readonly channel: RTCDataChannel;
  /** The sources that the peer has on, separated by commas. */
  private sources = 'microphone';
  private heardAt = performance.now();
  private connectedAt = this.heardAt;
  private restartedAt = this.heardAt;
  private sentAt = this.heardAt;
  private signalledAt = -Infinity;
  private tickedAt = this.heardAt;
  private spokeAt = -Infinity;

  constructor(options: Options) {
    this.options = options;
    this.connection = new RTCPeerConnection(options.configuration);
    this.connection.onconnectionstatechange = options.onChange;
    this.channel = this.connection.createDataChannel('sources', { negotiated: true, id: 0, maxRetransmits: 0 });
    this.channel.onopen = () => this.report();
    this.channel.onmessage = ({ data }: MessageEvent) => {
      [this.heardAt, this.sources] = [performance.now(), String(data)];
      options.onChange();
    };
    if (options.offers) for (const source of SOURCES) this.connection.addTransceiver(source === 'microphone' ? 'audio' : 'video');
    this.publish();
    this.negotiation = new Negotiation(this.connection, { ...options, beforeAnswer: () => this.publish() });
  }

  get media(): PeerMedia {
    const [microphone, camera, screen] = this.connection.getTransceivers().map(({ receiver }) => receiver.track);
    const [now, muted] = [performance.now(), !this.sources.includes('microphone')];
    // A peer that has stopped signalling too has crashed, and the server will remove it.
    const isUnreachable = now - this.connectedAt > FAILED_MS && this.signalledAt > this.connectedAt;
    return {
      tracks: {
        microphone,
        camera: this.sources.includes('camera') ? camera : undefined,
        screen: this.sources.includes('screen') ? screen : undefined,
      },
      muted,
      speaking: !muted && now - this.spokeAt < SPEECH_HOLD_MS,
      connection: this.isConnected ? 'connected' : isUnreachable ? 'failed' : 'connecting',
    };
  }

  receive(data: string): void {
    this.signalledAt = performance.now();
    this.negotiation.receive(data);
  }

  publish(): void {
    const transceivers = this.connection.getTransceivers();
    for (const [index, source] of SOURCES.entries()) {
      const transceiver = transceivers[index];
      if (!transceiver) continue;
      transceiver.direction = 'sendrecv';
      // This fails only if the connection closes meanwhile.
      transceiver.sender.replaceTrack(this.options.media.tracks[source] ?? null).catch(() => undefined);
    }
    this.report();
  }

  tick(): void {
    const now = performance.now();
    this.report();
    if (this.isConnected) this.connectedAt = now;
    const isSilent = now - this.heardAt > SILENCE_MS;
    const level = this.connection.getReceivers()[0]?.getSynchronizationSources()[0]?.audioLevel ?? 0;
    if (level > SPEECH_LEVEL && !isSilent) this.spokeAt = now;
    if (isSilent && this.mayRestart(now)) {
      this.restart();
      this.options.onSilence();
    } else if ((isSilent || !this.isConnected || this.negotiation.isPending) && now - this.sentAt > RESEND_MS) {
      this.sentAt = now;
      this.negotiation.send();
    }
    this.tickedAt = now;
  }

  /** Looks for a new network path. Media continues on the old one meanwhile, if that still works. */
  restart(): void {
    this.restartedAt = performance.now();
    this.negotiation.restart();
  }

  close(): void {
    this.connection.close();
  }

  /** An ICE restart cannot repair a failed DTLS handshake. */
  get isBroken(): boolean {
    return this.connection.sctp?.transport.state === 'failed';
  }

  /** An overloaded device also falls silent. Restarts add to its load, and must not cancel an attempt that is merely slow. */
  private mayRestart(now: number): boolean {
    const isTrying = this.negotiation.isPending || this.connection.connectionState === 'connecting';
    return !isTrying && now - this.tickedAt < SILENCE_MS && now - this.restartedAt > RESTART_MS;
  }

  private get isConnected(): boolean {
    return this.connection.connectionState === 'connected';
  }

  private report(): void {
    if (this.channel.readyState !== 'open' || this.channel.bufferedAmount > 1024) return;
    this.channel.send(SOURCES.filter((source) => this.options.media.tracks[source]?.enabled).join());
  }
}

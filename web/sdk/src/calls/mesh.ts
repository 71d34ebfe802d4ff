// Peer-to-peer media: one connection to each other participant.

import type { Client } from '../client';
import type { CallTicket } from '../types';
import { CallsApi } from './api';
import type { LocalMedia } from './media';
import { Peer } from './peer';
import type { PeerMedia, Transport } from './transport';

const TICK_MS = 250;

interface Options {
  client: Client;
  ticket: CallTicket;
  self: string;
  media: LocalMedia;
  onChange: () => void;
}

export class MeshTransport implements Transport {
  private readonly options: Options;
  private readonly api: CallsApi;
  private readonly peers = new Map<string, Peer>();
  private stops: (() => void)[] = [];

  constructor(options: Options) {
    this.options = options;
    this.api = new CallsApi(options.client);
  }

  get health(): Transport['health'] {
    return [...this.peers.values()].some((peer) => peer.isBroken) ? 'lost' : 'up';
  }

  async connect(): Promise<void> {
    const { client, self, onChange } = this.options;
    const timer = setInterval(() => {
      this.peers.forEach((peer) => peer.tick());
      onChange();
    }, TICK_MS);
    const restart = (): void => this.peers.forEach((peer) => peer.restart());
    addEventListener('online', restart);
    this.stops = [
      () => clearInterval(timer),
      () => removeEventListener('online', restart),
      client.on('ready', () => this.peers.forEach((peer) => peer.negotiation.send())),
      this.api.onSignal(({ from, to, data }) => {
        if (to === self) this.peers.get(from)?.receive(data);
      }),
    ];
  }

  setPeers(ids: string[]): void {
    for (const [id, peer] of this.peers) {
      if (ids.includes(id)) continue;
      peer.close();
      this.peers.delete(id);
    }
    for (const id of ids) if (!this.peers.has(id)) this.peers.set(id, this.open(id));
  }

  mediaOf(peer: string): PeerMedia | undefined {
    return this.peers.get(peer)?.media;
  }

  publish(): void {
    this.peers.forEach((peer) => peer.publish());
  }

  close(): void {
    for (const stop of this.stops) stop();
    this.setPeers([]);
  }

  private open(id: string): Peer {
    const { client, ticket, self, media, onChange } = this.options;
    return new Peer({
      configuration: {
        iceServers: ticket.ice_servers,
        iceTransportPolicy: ticket.relay_only ? 'relay' : 'all',
        bundlePolicy: 'max-bundle',
      },
      media,
      offers: self < id,
      // The peer repeats a message that is lost.
      send: (message) =>
        void this.api.signal(ticket.state.room, { from: self, to: id, data: JSON.stringify(message) }).catch(() => undefined),
      onChange,
      // A network change also breaks the socket that the restart needs.
      onSilence: () => client.connection.probe(),
    });
  }
}

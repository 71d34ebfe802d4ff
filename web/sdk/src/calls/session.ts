// This device's part in one call. Media continues while the chat server is unreachable; only its answers end a session.

import type { Client } from '../client';
import { RequestError } from '../codes';
import { Emitter } from '../emitter';
import { uuidv7 } from '../ids';
import type { Call, CallParticipant, CallState, CallTicket, JoinCall, RoomId } from '../types';
import { CallsApi } from './api';
import type { LocalMedia } from './media';
import { MeshTransport } from './mesh';
import { problemOf, type CallProblem } from './problems';
import type { PeerMedia, Transport } from './transport';

export type JoinOptions = Omit<JoinCall, 'peer'>;
/** `moved`: the user joined on another device. `failed`: the event's `error` says why. */
export type EndReason = 'left' | 'ended' | 'moved' | 'removed' | 'failed';
export type CallMember = CallParticipant & PeerMedia & { self: boolean };

export interface CallView {
  /** Absent until the server has answered. */
  call?: Call;
  members: CallMember[];
  /** The session keeps retrying while it has a problem. */
  problem?: CallProblem;
}

const CONNECTING: PeerMedia = { tracks: {}, muted: false, speaking: false, connection: 'connecting' };
const isRefusal = (error: unknown): error is RequestError => error instanceof RequestError && !error.temporary;

export class CallSession extends Emitter<{ change: CallView; end: { reason: EndReason; error?: unknown } }> {
  readonly room: RoomId;
  readonly media: LocalMedia;
  readonly options: JoinOptions;
  view: CallView = { members: [] };
  private readonly client: Client;
  private readonly api: CallsApi;
  private peer = uuidv7();
  /** The call as it was when the transport was made. */
  private joined?: Call;
  private latest?: CallState;
  private transport?: Transport;
  private problem?: CallProblem;
  private isConnecting = false;
  private isEnded = false;
  private fingerprint = '';
  private timer?: ReturnType<typeof setInterval>;
  private stops: (() => void)[] = [];

  /** The session closes `media` when it ends. */
  constructor(client: Client, room: RoomId, media: LocalMedia, options: JoinOptions = {}) {
    super();
    [this.client, this.room, this.media, this.options] = [client, room, media, options];
    this.api = new CallsApi(client);
  }

  /** A failure arrives as the `end` event. */
  async join(): Promise<void> {
    this.stops = [
      this.api.onState((state) => this.receive(state)),
      this.client.on('ready', () => void this.heartbeat()),
      this.media.on('change', () => {
        this.transport?.publish();
        this.refresh();
      }),
    ];
    await this.connect().catch((error: unknown) => this.end('failed', error));
  }

  leave(): void {
    this.end('left');
  }

  /** Replaces all media connections, with new credentials. */
  async reconnect(): Promise<void> {
    if (this.isConnecting || this.isEnded) return;
    // In a mesh, a new id makes the other participants replace their ends of the connections.
    if (this.transport && this.latest?.call?.transport === 'mesh') this.peer = uuidv7();
    this.transport?.close();
    this.transport = undefined;
    try {
      await this.connect();
    } catch (error) {
      if (isRefusal(error)) return this.refused(error);
      this.problem = problemOf(error);
      this.refresh();
    }
  }

  private async connect(): Promise<void> {
    this.isConnecting = true;
    try {
      const ticket = await this.api.join(this.room, { ...this.options, call: this.joined?.id ?? this.options.call, peer: this.peer });
      const transport = await this.createTransport(ticket);
      if (this.isEnded) return this.sendLeave();
      [this.joined, this.transport] = [ticket.state.call, transport];
      clearInterval(this.timer);
      this.timer = setInterval(() => void this.heartbeat(), ticket.heartbeat_ms);
      const connected = transport.connect();
      this.receive(ticket.state);
      // After a failure the transport is lost, and the next heartbeat tries again.
      this.problem = await connected.then(() => undefined, problemOf);
    } finally {
      this.isConnecting = false;
    }
    this.apply();
  }

  private async createTransport(ticket: CallTicket): Promise<Transport> {
    const shared = { media: this.media, onChange: () => this.refresh() };
    if (!ticket.livekit) return new MeshTransport({ ...shared, client: this.client, ticket, self: this.peer });
    const { LiveKitTransport } = await import('./livekit');
    return new LiveKitTransport({
      ...shared,
      access: ticket.livekit,
      iceServers: ticket.livekit_ice_servers ? undefined : ticket.ice_servers,
    });
  }

  private async heartbeat(): Promise<void> {
    if (!this.joined) return;
    const peers = this.joined.transport === 'mesh' ? this.view.members : [];
    const connected = peers.filter(({ connection }) => connection === 'connected').map(({ peer }) => peer);
    try {
      this.receive(await this.api.heartbeat(this.room, { peer: this.peer, connected }));
      if (!this.transport || this.transport.health === 'lost') await this.reconnect();
    } catch (error) {
      if (isRefusal(error)) this.refused(error);
    }
  }

  private receive(state: CallState): void {
    if (state.room !== this.room) return;
    if (state.version >= (this.latest?.version ?? 0)) this.latest = state;
    this.apply();
  }

  private apply(): void {
    const call = this.latest?.call;
    if (!this.joined || this.isEnded) return;
    if (call?.id !== this.joined.id) return this.end('ended');
    if (this.transport && !this.options.watch) {
      const own = call.participants.find(({ user, encoder }) => user === this.client.rooms.me && !encoder);
      if (own && own.peer !== this.peer) return this.end('moved');
      // The server dropped this device, or the call outgrew the mesh.
      if (!own || call.transport !== this.joined.transport) return void this.reconnect();
    }
    this.transport?.setPeers(call.participants.map(({ peer }) => peer).filter((peer) => peer !== this.peer));
    this.refresh();
  }

  private refresh(): void {
    if (this.isEnded || !this.joined) return;
    const call = this.latest?.call;
    const members = call?.participants.map((participant) => this.member(participant)) ?? [];
    let { problem } = this;
    if (members.some(({ connection }) => connection === 'failed')) problem ??= 'ice_failed';
    if (this.transport?.health === 'reconnecting') problem ??= 'media_server';
    const view = { call, members, problem };
    const fingerprint = JSON.stringify(view, (_, value: unknown) => (value instanceof MediaStreamTrack ? value.id : value));
    if (fingerprint === this.fingerprint) return;
    [this.view, this.fingerprint] = [view, fingerprint];
    this.emit('change', view);
  }

  private member(participant: CallParticipant): CallMember {
    if (participant.peer !== this.peer)
      return { ...participant, ...(this.transport?.mediaOf(participant.peer) ?? CONNECTING), self: false };
    const { tracks, muted } = this.media;
    return { ...participant, tracks, muted: muted || !tracks.microphone, speaking: false, connection: 'connected', self: true };
  }

  private refused(error: RequestError): void {
    if (error.code !== 'not_found') this.end('failed', error);
    else if (error.reason === 'call_ended') this.end('ended');
    // A 0.6.0 node that is still starting also answers `not_found`.
    else if (!this.client.rooms.all.has(this.room)) this.end('removed');
  }

  private end(reason: EndReason, error?: unknown): void {
    if (this.isEnded) return;
    this.isEnded = true;
    clearInterval(this.timer);
    for (const stop of this.stops) stop();
    this.transport?.close();
    this.media.close();
    if (reason === 'left' || (reason === 'failed' && !isRefusal(error))) this.sendLeave();
    this.emit('end', { reason, error });
  }

  /** If the request fails, the server removes this device when its heartbeats stop. */
  private sendLeave(): void {
    this.api.leave(this.room, this.peer).catch(() => undefined);
  }
}

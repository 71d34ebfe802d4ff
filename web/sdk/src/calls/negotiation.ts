// Offer and answer over signalling that can lose, repeat and reorder messages.
//
// Only one side offers, so offers never collide. Each message carries the sender's whole state for the current round, so repeating the
// latest one repairs any loss. An ICE restart begins a new round.

export interface NegotiationMessage {
  round: number;
  /** Absent until the answerer has seen an offer. */
  sdp?: string;
  candidates?: RTCIceCandidateInit[];
  /** The answerer asks for a new round. */
  restart?: boolean;
}

interface Options {
  offers: boolean;
  send: (message: NegotiationMessage) => void;
  beforeAnswer: () => void;
}

/** Collects the candidates that are found together into one message. */
const BATCH_MS = 10;

export class Negotiation {
  private readonly connection: RTCPeerConnection;
  private readonly options: Options;
  private local: NegotiationMessage = { round: 0 };
  private readonly added = new Set<string | undefined>();
  private steps: Promise<void> = Promise.resolve();
  private batch?: ReturnType<typeof setTimeout>;

  constructor(connection: RTCPeerConnection, options: Options) {
    this.connection = connection;
    this.options = options;
    connection.onicecandidate = ({ candidate }) => {
      if (!candidate) return;
      this.local.candidates?.push(candidate.toJSON());
      this.send();
    };
    if (options.offers) this.restart();
    else this.send();
  }

  get isPending(): boolean {
    return this.connection.signalingState !== 'stable' || this.local.restart === true;
  }

  restart(): void {
    if (this.options.offers) return this.enqueue(() => this.offer());
    this.local.restart = true;
    this.send();
  }

  send(): void {
    clearTimeout(this.batch);
    this.batch = setTimeout(() => {
      if (this.connection.signalingState !== 'closed') this.options.send(this.local);
    }, BATCH_MS);
  }

  receive(data: string): void {
    this.enqueue(async () => {
      const message = JSON.parse(data) as NegotiationMessage;
      await (this.options.offers ? this.receiveAnswer(message) : this.receiveOffer(message));
      if (message.round !== this.local.round) return;
      for (const candidate of message.candidates ?? []) {
        if (this.added.has(candidate.candidate)) continue;
        this.added.add(candidate.candidate);
        // One unusable candidate must not hide the others.
        await this.connection.addIceCandidate(candidate).catch(() => undefined);
      }
    });
  }

  private async receiveAnswer({ round, sdp, restart }: NegotiationMessage): Promise<void> {
    if (round !== this.local.round) return this.send();
    if (sdp && this.connection.signalingState === 'have-local-offer') await this.connection.setRemoteDescription({ type: 'answer', sdp });
    if (restart) await this.offer();
  }

  private async receiveOffer({ round, sdp }: NegotiationMessage): Promise<void> {
    if (!sdp) return;
    if (round <= this.local.round) return this.send();
    await this.connection.setRemoteDescription({ type: 'offer', sdp });
    this.options.beforeAnswer();
    await this.beginRound(round, await this.connection.createAnswer());
  }

  private async offer(): Promise<void> {
    await this.beginRound(this.local.round + 1, await this.connection.createOffer({ iceRestart: true }));
  }

  private async beginRound(round: number, description: RTCSessionDescriptionInit): Promise<void> {
    this.local = { round, sdp: description.sdp, candidates: [] };
    this.added.clear();
    await this.connection.setLocalDescription(description);
    this.send();
  }

  /** A failed step leaves the connection down, which its owner notices and restarts. */
  private enqueue(step: () => Promise<void>): void {
    this.steps = this.steps.then(step).catch(() => undefined);
  }
}

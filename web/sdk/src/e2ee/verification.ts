// Verifies another user, or another device of this user, by emoji comparison. The library runs the protocol; this file drives it.

import {
  OwnUserIdentity,
  Sas,
  ToDeviceRequest,
  VerificationMethod,
  VerificationRequestPhase,
  type OutgoingRequest,
  type VerificationRequest,
} from '@matrix-org/matrix-sdk-crypto-wasm';
import { RequestError } from '../codes';
import { Emitter } from '../emitter';
import { uuidv7 } from '../ids';
import type { UserId } from '../types';
import type { Encryption } from './encryption';
import { matrixUser, userOf } from './ids';

export interface VerificationState {
  user: UserId;
  phase: 'incoming' | 'waiting' | 'compare' | 'confirmed' | 'done' | 'mismatch' | 'cancelled';
  /** Seven from the `compare` phase on. The descriptions are in English. */
  emoji: { symbol: string; description: string }[];
}

interface Flow {
  request: VerificationRequest;
  sas?: Sas;
  published?: boolean;
  /** The other user's devices that show the request. */
  invited: string[];
}

const methods = (): VerificationMethod[] => [VerificationMethod.SasV1];
const isOver = ({ request, sas }: Flow): boolean => request.isCancelled() || Boolean(sas?.isDone() || sas?.isCancelled());

/** Runs one verification at a time. Further incoming requests wait for their turn. */
export class Verifier extends Emitter<{ change: VerificationState | null; error: unknown }> {
  private readonly encryption: Encryption;
  private flow: Flow | null = null;
  private steps: Promise<unknown> = Promise.resolve();

  constructor(encryption: Encryption) {
    super();
    this.encryption = encryption;
    const advance = (): void => void this.step(() => this.advance()).catch((error: unknown) => this.emit('error', error));
    encryption.on('inbox', advance);
    advance();
  }

  get state(): VerificationState | null {
    if (!this.flow) return null;
    const emoji = this.flow.sas?.emoji()?.map(({ symbol, description }) => ({ symbol, description })) ?? [];
    return { user: userOf(this.flow.request.otherUserId.toString()), phase: phaseOf(this.flow), emoji };
  }

  /** Asks the user's cross-signed devices. Rejects with `not_found` if there is none, and `forbidden` if this device cannot sign. */
  start(user: UserId): Promise<void> {
    return this.step(async () => {
      await this.cancel();
      await this.encryption.refreshUsers([user]);
      const { machine } = this.encryption;
      const { device: own, signed } = await this.encryption.status();
      const devices = (await machine.getUserDevices(matrixUser(user)))
        .devices()
        .filter((device) => device.isCrossSignedByOwner() && device.deviceId.toString() !== own);
      if (!devices[0]) throw new RequestError('not_found', 'the user has no verified device to compare with');
      const identity = await machine.getIdentity(matrixUser(user));
      if (identity instanceof OwnUserIdentity) {
        const [request, outgoing] = await identity.requestVerification(methods());
        this.flow = { request, invited: [] };
        return this.send(outgoing);
      }
      if (!signed) throw new RequestError('forbidden', 'verify this device first');
      // The library addresses one device of another user, but accepts the answer of any.
      const [request, outgoing] = devices[0].requestVerification(methods());
      const { messages } = JSON.parse(outgoing.body) as { messages: Record<string, Record<string, object>> };
      this.flow = { request, invited: devices.map((device) => device.deviceId.toString()) };
      await this.sendTo(request, this.flow.invited, outgoing.event_type, Object.values(Object.values(messages)[0]!)[0]!);
    });
  }

  accept(): Promise<void> {
    return this.step(() => this.send(this.flow?.request.acceptWithMethods(methods())));
  }

  /** The user's answer to whether both screens show the same emoji. */
  confirm(matches: boolean): Promise<void> {
    return this.step(async () => {
      const sas = this.flow?.sas;
      if (!sas?.canBePresented()) return;
      for (const outgoing of matches ? await sas.confirm() : [sas.cancelWithCode('m.mismatched_sas')]) await this.send(outgoing);
    });
  }

  /** Cancels the verification if it is still running, and clears `state`. */
  dismiss(): Promise<void> {
    return this.step(() => this.cancel().then(() => this.advance()));
  }

  private step(act: () => Promise<void>): Promise<void> {
    const step = this.steps
      .then(act)
      .then(() => this.publish())
      .finally(() => this.emit('change', this.state));
    this.steps = step.catch(() => undefined);
    return step;
  }

  private async advance(): Promise<void> {
    if (this.flow?.request.isPassive() || this.flow?.request.cancelInfo?.cancelCode() === 'm.accepted') this.flow = null;
    if (!this.flow || isOver(this.flow)) this.flow = (await this.incoming()) ?? this.flow;
    const { flow } = this;
    if (!flow || flow.sas) return;
    const { request } = flow;
    const started = request.getVerification();
    if (request.isCancelled()) {
      await this.withdraw(flow, 'm.user');
    } else if (started instanceof Sas) {
      flow.sas = started;
      await this.send(started.accept());
    } else if (request.weStarted() && request.isReady()) {
      const [sas, outgoing] = (await request.startSas()) ?? [];
      flow.sas = sas;
      await this.send(outgoing);
      await this.withdraw(flow, 'm.accepted');
    }
  }

  private async incoming(): Promise<Flow | undefined> {
    const { machine } = this.encryption;
    const requests = [...(await machine.trackedUsers())].flatMap((user) => machine.getVerificationRequests(user));
    const request = requests.find((each) => each.phase() === VerificationRequestPhase.Requested && !each.timedOut());
    return request && { request, invited: [] };
  }

  private async cancel(): Promise<void> {
    const { flow } = this;
    this.flow = null;
    if (!flow || isOver(flow)) return;
    await this.send((flow.sas ?? flow.request).cancel());
    await this.withdraw(flow, 'm.user');
  }

  /** Removes the request from the devices that did not answer it. */
  private async withdraw({ request, invited }: Flow, code: string): Promise<void> {
    const others = invited.splice(0).filter((device) => device !== request.otherDeviceId?.toString());
    if (others.length > 0)
      await this.sendTo(request, others, 'm.key.verification.cancel', { transaction_id: request.flowId, code, reason: code });
  }

  private sendTo(request: VerificationRequest, devices: string[], type: string, content: object): Promise<void> {
    const id = uuidv7();
    const messages = { [request.otherUserId.toString()]: Object.fromEntries(devices.map((device) => [device, content])) };
    return this.send(new ToDeviceRequest(id, type, id, JSON.stringify({ messages })));
  }

  private async send(outgoing: OutgoingRequest | undefined): Promise<void> {
    if (outgoing) await this.encryption.send(outgoing);
  }

  /** A new signature counts once it is uploaded and read back. */
  private async publish(): Promise<void> {
    const { flow } = this;
    if (!flow?.sas?.isDone() || flow.published) return;
    await this.encryption.refreshUsers([]);
    await this.encryption.refreshUsers([userOf(flow.request.otherUserId.toString())]);
    flow.published = true;
  }
}

function phaseOf({ request, sas }: Flow): VerificationState['phase'] {
  if (sas?.isDone()) return 'done';
  const code = (sas?.cancelInfo() ?? request.cancelInfo)?.cancelCode();
  if (code) return code.includes('mismatch') ? 'mismatch' : 'cancelled';
  if (sas?.haveWeConfirmed()) return 'confirmed';
  if (sas?.canBePresented()) return 'compare';
  return request.phase() === VerificationRequestPhase.Requested ? 'incoming' : 'waiting';
}

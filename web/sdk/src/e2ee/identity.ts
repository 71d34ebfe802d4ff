// Cross-signing: this user's identity, and what this device knows of others.

import { DeviceId, OtherUserIdentity, type Device, type OlmMachine } from '@matrix-org/matrix-sdk-crypto-wasm';
import type { UserId } from '../types';
import { matrixUser } from './ids';
import type { Json } from './json';
import { hasCode, type Transport } from './transport';
import type { Identity } from './types';

const ownDevice = ({ machine, me, device }: Transport): Promise<Device | undefined> =>
  machine.getDevice(matrixUser(me), new DeviceId(device));

export const isSigned = async (transport: Transport): Promise<boolean> => (await ownDevice(transport))?.isCrossSignedByOwner() ?? false;

/** Creates the user's identity if there is none, and signs this device if it holds the key. The user's keys must be fresh. */
export async function ensureIdentity(transport: Transport): Promise<void> {
  const { machine, me, store } = transport;
  const isKnownElsewhere = !(await machine.crossSigningStatus()).hasMaster && (await machine.getIdentity(matrixUser(me)));
  if (!transport.ownKeys?.master && !isKnownElsewhere) {
    await store.set('first', true);
    await publishIdentity(transport, false).catch(async (error: unknown) => {
      // Another device was faster. The library drops our private keys when it sees that identity.
      if (!hasCode(error, 'id_conflict')) throw error;
      await transport.refresh([me]);
      await acceptIdentity(machine, me);
    });
  }
  const device = await ownDevice(transport);
  if (!device || device.isCrossSignedByOwner() || !(await machine.crossSigningStatus()).hasSelfSigning) return;
  await transport.send(await device.verify());
  await transport.refresh([me]);
}

export async function publishIdentity(transport: Transport, replace: boolean): Promise<void> {
  const requests = await transport.machine.bootstrapCrossSigning(replace);
  const keys = JSON.parse(requests.uploadSigningKeysRequest.body) as Json;
  const [master, self_signing, user_signing] = [keys.master_key, keys.self_signing_key, keys.user_signing_key].map((key) =>
    JSON.stringify(key),
  );
  await transport.ask('/v1/keys/identity', { method: 'PUT', body: { master, self_signing, user_signing, replace } });
  await transport.send(requests.uploadSignaturesRequest);
  await transport.refresh([transport.me]);
}

export async function describeIdentity(machine: OlmMachine, user: UserId): Promise<Identity> {
  const identity = await machine.getIdentity(matrixUser(user));
  const devices = (await machine.getUserDevices(matrixUser(user))).devices().map((device) => ({
    id: device.deviceId.toString(),
    signed: device.isCrossSignedByOwner(),
    fingerprint: device.ed25519Key?.toBase64() ?? '',
  }));
  if (!identity) return { user, devices, state: devices.length > 0 ? 'unverified' : 'none' };
  const hasChanged = identity.hasVerificationViolation() || (identity instanceof OtherUserIdentity && identity.identityNeedsUserApproval());
  return { user, devices, state: hasChanged ? 'changed' : identity.isVerified() ? 'verified' : 'unverified' };
}

export async function acceptIdentity(machine: OlmMachine, user: UserId): Promise<void> {
  const identity = await machine.getIdentity(matrixUser(user));
  if (identity?.hasVerificationViolation()) await identity.withdrawVerification();
  if (identity instanceof OtherUserIdentity) await identity.pinCurrentMasterKey();
}

/** A reset of this user's identity voids their signatures. Contacts whose own key is the same become unverified, not changed. */
export async function withdrawVoidVerifications(machine: OlmMachine): Promise<void> {
  for (const user of await machine.trackedUsers()) {
    const identity = await machine.getIdentity(user);
    if (identity instanceof OtherUserIdentity && identity.hasVerificationViolation() && !identity.identityNeedsUserApproval())
      await identity.withdrawVerification();
  }
}

// Cross-signing: this user's identity, and what this device knows of others.

import {
  DeviceId,
  OlmMachine,
  OtherUserIdentity,
  type CrossSigningBootstrapRequests,
  type Device,
} from '@matrix-org/matrix-sdk-crypto-wasm';
import { uuidv7 } from '../ids';
import { retry } from '../retry';
import type { PutKeyIdentity, Reauthentication, UserId } from '../types';
import { matrixUser } from './ids';
import type { Json } from './json';
import { hasCode, SILENT, type Transport } from './transport';
import type { Identity } from './types';

const PATH = '/v1/keys/identity';

const ownDevice = ({ machine, me, device }: Transport): Promise<Device | undefined> =>
  machine.getDevice(matrixUser(me), new DeviceId(device));

export const isSigned = async (transport: Transport): Promise<boolean> => (await ownDevice(transport))?.isCrossSignedByOwner() ?? false;

/** Creates the user's identity if there is none, and signs this device if it holds the key. The user's keys must be fresh. */
export async function ensureIdentity(transport: Transport): Promise<void> {
  const { machine, me, store } = transport;
  const isKnownElsewhere = !(await machine.crossSigningStatus()).hasMaster && (await machine.getIdentity(matrixUser(me)));
  if (!transport.ownKeys?.master && !isKnownElsewhere) {
    await store.set('first', true);
    await publishIdentity(transport).catch(async (error: unknown) => {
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

async function publishIdentity(transport: Transport): Promise<void> {
  const requests = await transport.machine.bootstrapCrossSigning(false);
  await transport.ask(PATH, { method: 'PUT', body: publicKeysOf(requests) });
  await transport.send(requests.uploadSignaturesRequest);
  await transport.refresh([transport.me]);
}

/** A temporary machine creates the keys, so that this device keeps its own if the server refuses the proof. */
export async function replaceIdentity(transport: Transport, proof?: Reauthentication): Promise<void> {
  const temporary = await OlmMachine.initialize(matrixUser(transport.me), new DeviceId(uuidv7()), undefined, undefined, SILENT);
  try {
    const body = { ...publicKeysOf(await temporary.bootstrapCrossSigning(true)), replace: true, proof };
    const { masterKey, self_signing_key, userSigningKey } = (await temporary.exportCrossSigningKeys())!;
    await transport.ask(PATH, { method: 'PUT', body, carriesProof: true });
    await retry(() => transport.refresh([transport.me]));
    await transport.machine.importCrossSigningKeys(masterKey, self_signing_key, userSigningKey);
  } finally {
    temporary.close();
  }
  await ensureIdentity(transport);
}

function publicKeysOf({ uploadSigningKeysRequest }: CrossSigningBootstrapRequests): PutKeyIdentity {
  const keys = JSON.parse(uploadSigningKeysRequest.body) as Json;
  return {
    master: JSON.stringify(keys.master_key),
    self_signing: JSON.stringify(keys.self_signing_key),
    user_signing: JSON.stringify(keys.user_signing_key),
    replace: false,
  };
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

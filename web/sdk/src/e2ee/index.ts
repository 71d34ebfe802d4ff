// The optional entry point for end-to-end encryption. Import it on first use: it loads a large WebAssembly module.

export { Encryption } from './encryption';
export { generateRecoveryKey } from './recovery-key';
export { deleteKeyStore } from './store';
export type * from './types';
export { decryptFile, encryptFile, ENCRYPTED_FILE_BYTES_MAX, type EncryptedAttachment, type EncryptedFile } from './attachments';
export { SharedEncryption, type SharedEncryptionEvents, type SharedEncryptionOptions, type SharedMethods } from './tabs';
export { Verifier, type VerificationState } from './verification';

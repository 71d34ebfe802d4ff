// The optional entry point for end-to-end encryption. Import it on first use: it loads a large WebAssembly module.

export { Encryption } from './encryption';
export { deleteKeyStore } from './store';
export type * from './types';

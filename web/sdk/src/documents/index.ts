// `@hubbub/sdk/documents`: live editing. It is a separate entry point because it loads Yjs.

export { DOCUMENT_LENGTH_MAX, SharedDocument, type DocumentStatus, type Editor } from './shared-document';

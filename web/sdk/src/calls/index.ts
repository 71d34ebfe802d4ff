// `@hubbub/sdk/calls`. `CallsApi` works everywhere; `CallSession` and `LocalMedia` need a browser.

export { CallsApi, callRecordOf, type CallRecord } from './api';
export { problemOf, type CallProblem } from './problems';
export { LocalMedia, type Source } from './media';
export { CallSession, type CallMember, type CallView, type EndReason, type JoinOptions } from './session';

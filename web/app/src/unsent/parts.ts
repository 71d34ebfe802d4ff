// What unsent messages add to every signed-in page. It is loaded ahead of use, because it is needed offline.

export { ReportListedRange } from './listedRange';
export { NotSentNotice } from './NotSentNotice';
export { SignOutPrompt } from './SignOutPrompt';
export { UnsentTools } from './UnsentTools';
export { WaitingCount } from './WaitingCount';

// `@hubbub/sdk/bots`: streamed messages and buttons, for the bots that send them and the clients that show them.

export { buttonsOf, clickButton, onButtonClick, withButtons, type Button } from './buttons';
export { watchStreams } from './watch';
export { openStream, type FinishOptions, type StreamOptions, type StreamWriter } from './writer';

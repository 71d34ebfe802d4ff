// What threads add to every signed-in page. The panel and the lists load when they open.

export { markThreadsRead } from './markRead';
export { RoomThreads } from './RoomThreads';
export { Shortcuts } from './Shortcuts';
import './threads.css';

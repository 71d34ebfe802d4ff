// The signed-in page: rail, room list, room, panel. On a phone one of list and room is shown at a time.

import { useEffect } from 'react';
import { Route, Switch, useLocation } from 'wouter';
import { Banner } from '../components/Banner';
import { DialogBoundary, PaneBoundary } from '../components/boundaries';
import { BackLink, EmptyState } from '../components/EmptyState';
import { Icon } from '../components/Icon';
import { FilesLayer } from '../files/slots';
import { listed, workspaces } from '../model/names';
import { canBrowse } from '../model/permissions';
import { closeProfile, useProfileCard } from '../model/profileCard';
import { useApp, type State } from '../model/state';
import { useTitle } from '../model/title';
import { useKeys } from '../model/keys';
import { useWorkspaceSelection } from '../model/workspace';
import { useBlockSync } from '../model/moderation';
import { Activity } from '../notify/lazy';
import { RoomView } from '../room/RoomView';
import { Switcher } from '../rooms/Switcher';
import { Rail } from '../rooms/Rail';
import { Sidebar } from '../rooms/Sidebar';
import type { Open } from '../rooms/dialogs';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';
import { SkipLink } from '../shell/regions';
import { slot } from '../shell/registry';
import { SignOutPrompt } from '../unsent/register';
import { say } from '../words';

const Dialogs = lazy(() => import('../rooms/dialogs'));
const Settings = lazy(() => import('../settings/Settings'));
const WorkspaceSettings = lazy(() => import('../workspace/WorkspaceSettings'));
const DocumentPage = lazy(() => import('../documents/DocumentPage'));
const JoinChannel = lazy(() => import('../rooms/JoinChannel'));
const RequestsPage = lazy(() => import('../requests/RequestsPage'));
const ListPage = lazy(() => import('../threads/ListPage'));
const ProfileCard = lazy(() => import('../people/ProfileCard'));
const Admin = lazy(() => import('../admin/Admin'));

export function Chat({ open, onOpen: setOpen }: { open: Open | null; onOpen: (open: Open | null) => void }) {
  const [location] = useLocation();
  const [, section = '', id] = location.split('/');
  const pageOpen = ['r', 'workspace', 'admin', 'activity', 'search', 'threads', 'saved', 'requests'].includes(section);
  const outsider = useApp((state) => state.greeted && !state.rooms[id ?? '']);
  const close = (): void => setOpen(null);
  const { card } = useProfileCard();
  useEffect(() => closeProfile, [location]);
  useBlockSync();
  useKeys(setOpen);
  useWorkspaceSelection(id);
  return (
    <div className="flex h-full flex-col">
      <SkipLink />
      <Title />
      <Banner />
      {slot('abovePage', {})}
      <Boundary><FilesLayer /></Boundary>
      <div className="relative flex min-h-0 flex-1">
        <div className={`${pageOpen ? 'hidden md:flex' : 'flex'} min-w-0 flex-1 md:flex-none`}>
          <Boundary><Rail onOpen={setOpen} /></Boundary>
          <PaneBoundary><Sidebar onOpen={setOpen} /></PaneBoundary>
        </div>
        <main className={`${pageOpen ? 'flex' : 'hidden md:flex'} min-w-0 flex-1 flex-col bg-bg`}>
          <PaneBoundary resetKey={location} exit={<span className="md:hidden"><BackLink /></span>}>
            <Switch>
              <Route path="/r/:room/documents/:id">{(route) => <DocumentPage key={route.id} room={route.room} id={route.id} />}</Route>
              <Route path="/r/:room/:seq?">{({ room, seq }) => outsider ? <JoinChannel key={room} room={room} /> : <RoomView key={room} room={room!} seq={seq ? Number(seq) : null} onOpen={setOpen} />}</Route>
              <Route path="/workspace/:room/:page?">{({ room, page }) => <WorkspaceSettings id={room} page={page} onOpen={setOpen} />}</Route>
              <Route path="/activity/:page?">{({ page }) => <Activity page={page} />}</Route>
              <Route path="/requests/:room?">{({ room }) => <RequestsPage room={room} />}</Route>
              <Route path="/admin/:page?">{({ page }) => <Admin page={page} />}</Route>
              <Route path={/^\/(?:search|threads|saved)$/}><ListPage name={section} /></Route>
              <Route><Landing onOpen={setOpen} /></Route>
            </Switch>
          </PaneBoundary>
        </main>
      </div>
      {card && <DialogBoundary key={card.key} onClose={closeProfile}><ProfileCard card={card} onOpen={setOpen} /></DialogBoundary>}
      {/* The switcher is not lazy: keys typed straight after Ctrl+K must not reach the composer. */}
      {open && (
        <DialogBoundary onClose={close}>
          {open.what === 'switch' ? <Switcher onClose={close} /> : open.what === 'signOut' ? <SignOutPrompt onClose={close} /> : open.what === 'settings' ? <Settings tab={open.tab ?? 'preferences'} onTab={(tab) => setOpen({ what: 'settings', tab })} onClose={close} /> : <Dialogs open={open} onOpen={setOpen} onClose={close} />}
        </DialogBoundary>
      )}
    </div>
  );
}

/** A leaf, because the title changes with every unread message in any room. */
function Title() {
  useTitle();
  return null;
}

/** On a wide page the last room opens by itself; where there is none, what to do first. */
function Landing({ onOpen }: { onOpen: (open: Open) => void }) {
  const [, go] = useLocation();
  const greeted = useApp((state) => state.greeted);
  const next = useApp(roomToOpen);
  const workspace = useApp((state) => state.rooms[state.workspace ?? '']?.state);
  useEffect(() => {
    const wide = matchMedia('(min-width: 48rem)');
    const open = (): void => { if (next && wide.matches) go(`/r/${next}`, { replace: true }); };
    open();
    wide.addEventListener('change', open);
    return () => wide.removeEventListener('change', open);
  }, [next, go]);
  if (next || !greeted) return <div className="flex-1" />;
  return (
    <EmptyState icon="chat" title={say('landing.title')} text={say('landing.text')}>
      <button type="button" className="btn btn-accent" onClick={() => onOpen({ what: 'people' })}><Icon name="pen" size={18} />{say('people.new')}</button>
      {workspace && canBrowse(workspace) && <button type="button" className="btn btn-quiet" onClick={() => onOpen({ what: 'browse', workspace: workspace.room })}><Icon name="compass" size={18} />{say('rooms.findChannel')}</button>}
      <button type="button" className="btn btn-quiet" onClick={() => onOpen({ what: 'workspace' })}><Icon name="plus" size={18} />{say('workspace.new')}</button>
    </EmptyState>
  );
}

/** The last open room if the sidebar lists it, otherwise the first. Waits until a workspace is selected. */
function roomToOpen({ rooms, workspace, people, me }: State): string | undefined {
  if (!workspace && workspaces(rooms).length > 0) return undefined;
  const { channels, talks } = listed(rooms, workspace, people, me);
  const all = [...channels, ...talks];
  const last = localStorage.getItem('hubbub.room');
  return (all.find(({ state }) => state.room === last) ?? all[0])?.state.room;
}

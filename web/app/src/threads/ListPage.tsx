// Search results, followed threads or saved messages.

import type { ReactNode } from 'react';
import { SearchPage } from '../search/SearchPage';
import { FollowedPage, SavedPage } from './pages';
import './threads.css';

export default function ListPage({ name }: { name: string }): ReactNode {
  if (name === 'search') return <SearchPage />;
  return name === 'threads' ? <FollowedPage /> : <SavedPage />;
}

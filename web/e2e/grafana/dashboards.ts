// The generated Grafana dashboards.

import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

export interface DashboardFile {
  uid: string;
  panels: { type: string; title: string; gridPos: { y: number; h: number } }[];
}

const DIRECTORY = resolve(import.meta.dirname, '../../../grafana/dashboards');

export const DASHBOARDS: DashboardFile[] = readdirSync(DIRECTORY).map((name) => JSON.parse(readFileSync(join(DIRECTORY, name), 'utf8')));

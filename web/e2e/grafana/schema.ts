// A dashboard's JSON, composed from Grafana's types for dashboards and for the panel plugins in use.

import type * as Grafana from '@grafana/schema';
import type * as Stat from '@grafana/schema/dist/esm/raw/composable/stat/panelcfg/x/StatPanelCfg_types.gen';
import type * as Table from '@grafana/schema/dist/esm/raw/composable/table/panelcfg/x/TablePanelCfg_types.gen';
import type * as TimeSeries from '@grafana/schema/dist/esm/raw/composable/timeseries/panelcfg/x/TimeSeriesPanelCfg_types.gen';

/** Replaces string enums with their values. */
type Json<T> = T extends string ? `${T}` : T extends object ? { [Key in keyof T]: Json<T[Key]> } : T;
type With<Base, Fields> = Omit<Base, keyof Fields> & Fields;

type Panel<Type, Options, Custom> = With<
  Grafana.Panel,
  {
    type: Type;
    options: Options;
    fieldConfig: With<Grafana.FieldConfigSource, { defaults: With<Grafana.FieldConfig, { custom?: Custom }> }>;
  }
>;

/** The additional fields of annotations and variables belong to the Prometheus data source, which the package does not describe. */
export type Dashboard = Json<
  With<
    Grafana.Dashboard,
    {
      panels: (
        | Grafana.RowPanel
        | Panel<'stat', Stat.Options, never>
        | Panel<'table', Table.Options, never>
        | Panel<'timeseries', TimeSeries.Options, TimeSeries.FieldConfig>
      )[];
      annotations: { list: (Grafana.AnnotationQuery & { expr: string; titleFormat: string; step: string; useValueForTime?: boolean })[] };
      templating: { list: (Grafana.VariableModel & { definition?: string })[] };
    }
  >
>;

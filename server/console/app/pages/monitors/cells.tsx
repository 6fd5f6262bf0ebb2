import { Link } from "wouter"
import type { ResultOf } from "../../api/graphql.ts"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { visible } from "../../ui/values.tsx"
import { type MonitorState, useMonitorStates } from "./state.ts"

/* A monitor looks the same in every table. */

export const MonitorName = ({ id, title }: { readonly id: string; readonly title: string }) => (
  <div className="row name">
    <Link href={paths.monitor(id)}>{visible(title)}</Link> {title !== id && <span className="hint">{id}</span>}
  </div>
)

export const MonitorStates = ({ monitor }: { readonly monitor: ResultOf<typeof MonitorState> }) =>
  useMonitorStates(monitor).map(([tone, name]) => (
    <div key={name} data-wide={name.includes(" ") || undefined}>
      <Status tone={tone}>{name}</Status>
    </div>
  ))

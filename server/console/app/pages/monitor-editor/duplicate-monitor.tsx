import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import type { MonitorInput } from "./draft.ts"
import { MONITOR, NoMonitor } from "./edit-monitor.tsx"
import { Editor } from "./editor.tsx"
import { SOURCES } from "./sources.ts"

/**
 * The copy of a monitor from which a duplicate starts. It has no `ifRevision`, so saving it can only create a monitor.
 */
const copyOf = ({ id, title, ...rest }: MonitorInput): MonitorInput => ({
  ...rest,
  id: `${id}-copy`,
  title: title && `${title} (copy)`,
})

export default function DuplicateMonitor({ id }: { readonly id: string }) {
  const sources = useApi(SOURCES, {}, { once: true })
  return (
    <Page title={`Duplicate ${id}`} parent={{ href: paths.monitor(id), title: id }}>
      <Loaded query={useApi(MONITOR, { id }, { once: true })}>
        {({ monitor }) =>
          monitor === null ? (
            <NoMonitor />
          ) : (
            <Loaded query={sources}>
              {(data) => <Editor sources={data} name={`copy ${id}`} initial={copyOf(monitor.input as MonitorInput)} />}
            </Loaded>
          )
        }
      </Loaded>
    </Page>
  )
}

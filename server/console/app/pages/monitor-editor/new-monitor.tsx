import { useState } from "react"
import { Link } from "wouter"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import type { MonitorInput } from "./draft.ts"
import { Editor } from "./editor.tsx"
import { FromAddress } from "./from-address.tsx"
import { blankSelector, moduleOf, selectorSchemaOf, SOURCES, type Sources } from "./sources.ts"

/** The monitors of presets that were opened in the editor, by id. */
const opened = new Map<string, MonitorInput>()

const Ways = ({ sources }: { readonly sources: Sources }) => {
  const [{ way, from, ...given }] = useParameters()
  const inspectable = sources.networks
    .map(({ id }) => id)
    .filter((id) => sources.presets.some(({ module }) => module === moduleOf(sources, id)))
  const network = given["network"] ?? inspectable[0] ?? sources.networks[0]!.id
  const sinks = given["sink"] === undefined ? undefined : [given["sink"]]
  const isWriting = way === "write" || !inspectable.includes(network)
  // The presets stay as they were ticked while the editor is open.
  const [isInspecting, setInspecting] = useState(false)
  if (!isWriting && !isInspecting) setInspecting(true)
  const blank = {
    id: "",
    network,
    sinks,
    selector: blankSelector(selectorSchemaOf(sources, network), given["address"]),
  }
  const toPresets = paths.newMonitor({ ...given, network: inspectable.includes(network) ? network : undefined })
  return (
    <>
      {inspectable.length > 0 && (
        <nav className="editor-ways" aria-label="Ways to make a monitor">
          <Link href={toPresets} aria-current={!isWriting || undefined}>
            From an address
          </Link>
          <Link href={paths.newMonitor({ ...given, way: "write" })} aria-current={isWriting || undefined}>
            Write your own
          </Link>
        </nav>
      )}
      {isInspecting && (
        <div hidden={isWriting}>
          <FromAddress
            networks={inspectable}
            network={network}
            sinks={sinks ?? []}
            onOpen={(monitor) => {
              opened.set(monitor.id, monitor)
              return paths.newMonitor({ ...given, way: "write", from: monitor.id })
            }}
          />
        </div>
      )}
      {isWriting && <Editor key={from} sources={sources} name={`new ${from}`} initial={opened.get(from!) ?? blank} />}
    </>
  )
}

export default function NewMonitor() {
  return (
    <Page title="New monitor" parent={{ href: paths.monitors(), title: "Monitors" }}>
      <Loaded query={useApi(SOURCES, {}, { once: true })}>
        {(sources) =>
          sources.networks.length > 0 ? (
            <Ways sources={sources} />
          ) : (
            <Empty
              title="A monitor needs a network"
              action={
                <LinkButton href={paths.newNetwork()} variant="primary">
                  Add a network
                </LinkButton>
              }
            >
              A network says which chain to read, and from which nodes.
            </Empty>
          )
        }
      </Loaded>
    </Page>
  )
}

import { useMutation } from "@tanstack/react-query"
import { useEffect, useEffectEvent, useState } from "react"
import { useLocation } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { refresh, useApi } from "../../api/queries.ts"
import { ApiError, request } from "../../api/request.ts"
import { focusHeading } from "../../shell/focus.ts"
import { paths } from "../../shell/paths.ts"
import { Button } from "../../ui/button.tsx"
import { NEW, Refusal } from "../../ui/editing.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Form } from "../../ui/fields.tsx"
import { Section } from "../../ui/page.tsx"
import { labelOf } from "../../ui/schema-form/schema.ts"
import { toast } from "../../ui/toast.tsx"
import { counted, shortHex, visible } from "../../ui/values.tsx"
import type { MonitorInput } from "./draft.ts"
import { SAVE } from "./editor.tsx"
import { type Generated, inputsOf, Offered, PresetRow, sentence, useCounts } from "./preset-row.tsx"
import { SinksField } from "./sinks-field.tsx"

export const INSPECT = graphql(
  `
    query InspectAddress($network: ID!, $address: String!) {
      inspectAddress(network: $network, address: $address) {
        network
        address
        summary
        notes
        suggestions {
          ...Offered
        }
      }
    }
  `,
  [Offered],
)

const EXISTING = graphql(`
  query MonitorsOfAddress($network: ID!, $address: String!) {
    searchMonitors(network: $network, text: $address, first: 1000) {
      edges {
        node {
          id
        }
      }
    }
  }
`)

/** Creates monitors one by one, and overwrites none. */
const create = async (monitors: ReadonlyArray<MonitorInput>): Promise<void> => {
  for (const [i, monitor] of monitors.entries()) {
    await request(SAVE, { input: { ...monitor, ifRevision: NEW } }).catch(({ code, message }: ApiError) => {
      const done = i === 0 ? "" : `${counted(i, "monitor was", "monitors were")} created, but not the rest: `
      throw new ApiError({ message: done + message, extensions: { code } })
    })
  }
}

export interface PresetsProps {
  readonly inspection: ResultOf<typeof INSPECT>["inspectAddress"]
  /** Those that are ticked at first. */
  readonly sinks: ReadonlyArray<string>
  /** Hands a monitor to the editor, and returns the editor's path. */
  readonly onOpen: (monitor: MonitorInput) => string
}

export const Presets = ({ inspection, onOpen, ...props }: PresetsProps) => {
  const { network, address, summary, notes, suggestions } = inspection
  const [, navigate] = useLocation()
  const counts = useCounts(suggestions.flatMap(({ monitors }) => inputsOf(monitors)))
  // If this fails, creating a monitor that exists is refused.
  const found = useApi(EXISTING, { network, address }).data?.searchMonitors.edges
  const existing = new Set(found?.map(({ node }) => node.id))
  const [ticked, setTicked] = useState<ReadonlyArray<string>>([])
  const [generated, setGenerated] = useState<Readonly<Record<string, Generated>>>({})
  const [sinks, setSinks] = useState(props.sinks)
  const [isUsed, setUsed] = useState(false)
  const [isDue, setDue] = useState(false)
  const [refused, setRefused] = useState<ApiError | null>(null)
  const save = useMutation({ mutationFn: create, onError: setRefused, onSettled: () => refresh() })

  const withSinks = (monitor: MonitorInput) => (sinks.length === 0 ? monitor : { ...monitor, sinks: [...sinks] })
  const monitors = ticked
    .flatMap((name) => (typeof generated[name] === "object" ? generated[name] : []))
    .filter(({ id }) => !existing.has(id))
    .map(withSinks)

  const isCounted = monitors.length > 0 && ticked.every((name) => typeof generated[name] === "object")

  const submit = useEffectEvent(() => {
    setDue(false)
    setUsed(true)
    const incomplete = ticked.filter((name) => generated[name] === "incomplete").map(labelOf)
    const refuse = (message: string) => setRefused(new ApiError({ message }))
    if (incomplete.length > 0) return refuse(`Complete or untick: ${incomplete.join(", ")}.`)
    if (monitors.length === 0) return refuse(ticked.length === 0 ? "Tick a preset." : "These monitors exist already.")
    setRefused(null)
    save.mutate(monitors, {
      onSuccess: () => {
        toast(`${counted(monitors.length, "monitor is", "monitors are")} saved.`)
        navigate(monitors.length === 1 ? paths.monitor(monitors[0]!.id) : paths.monitors({ network, text: address }))
      },
    })
  })
  // oxlint-disable-next-line react/set-state-in-effect -- it renders again only while a refusal is shown
  useEffect(() => setRefused(null), [ticked, generated])
  // Saving waits for the monitors of values that were just typed.
  const isReady = isDue && ticked.every((name) => generated[name] !== "pending")
  // oxlint-disable-next-line react/set-state-in-effect -- it runs once for each save
  useEffect(() => void (isReady && submit()), [isReady])

  return (
    <Form onSubmit={() => setDue(!save.isPending)}>
      <div role="status">
        <p className="lead">{visible(summary.replace(address, shortHex(address)))}</p>
        {notes.map((note) => (
          <p key={note} className="hint">
            {sentence(visible(note))}
          </p>
        ))}
      </div>
      {suggestions.length === 0 ? (
        <Empty title="No preset fits this address">Choose “Write your own” to watch its events or calls.</Empty>
      ) : (
        <>
          <Section title="Presets" description="With how often each would have fired lately.">
            <ul className="panel">
              {suggestions.map((suggestion) => {
                const { name } = suggestion.preset
                return (
                  <PresetRow
                    key={name}
                    {...{ subject: { network, address }, suggestion, counts, existing, isUsed }}
                    isTicked={ticked.includes(name)}
                    onTick={(isTicked) =>
                      setTicked(isTicked ? [...ticked, name] : ticked.filter((one) => one !== name))
                    }
                    onGenerated={(result) => setGenerated((before) => ({ ...before, [name]: result }))}
                    onOpen={(monitor) => {
                      focusHeading()
                      navigate(onOpen(withSinks(monitor)))
                    }}
                  />
                )
              })}
            </ul>
            <p className="hint">{counts.notes.join(" ")}</p>
          </Section>
          <Section title="Who gets them">
            <div className="panel padded editor-fields">
              <SinksField monitors={monitors} values={sinks} onChange={setSinks} />
            </div>
          </Section>
          <Refusal error={refused} />
          <Button type="submit" variant="primary" isPending={isDue || save.isPending}>
            Create {isCounted ? counted(monitors.length, "monitor") : "monitors"}
          </Button>
        </>
      )}
    </Form>
  )
}

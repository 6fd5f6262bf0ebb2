import { useEffect, useEffectEvent, useState } from "react"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { Badge, SeverityBadge } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Checkbox, TextField } from "../../ui/fields.tsx"
import { errorAt } from "../../ui/problems.ts"
import { labelOf } from "../../ui/schema-form/schema.ts"
import { usePaused } from "../../ui/typing.ts"
import type { MonitorInput } from "./draft.ts"

export const Offered = graphql(`
  fragment Offered on Suggestion {
    preset {
      name
      description
      parameters {
        name
        description
        type
        required
        default
      }
    }
    monitors {
      input
      warning
    }
  }
`)

type Suggestion = ResultOf<typeof Offered>

const GENERATE = graphql(`
  query GenerateMonitors($network: ID!, $address: String!, $preset: String!, $values: JSON) {
    inspectAddress(network: $network, address: $address) {
      monitors(preset: $preset, values: $values) {
        input
        warning
      }
    }
  }
`)

const COUNT = graphql(`
  query CountRecentMatches($inputs: [MonitorInput!]!) {
    countRecentMatches(inputs: $inputs) {
      counts
      notes
    }
  }
`)

/** The API's notes and descriptions are worded as parts of a sentence. */
export const sentence = (text: string): string =>
  text.replace(/^./, (first) => first.toUpperCase()).replace(/(?<!\.)$/, ".")

export const inputsOf = (monitors: Suggestion["monitors"]) => monitors.map(({ input }) => input as MonitorInput)

/** How often monitors would have fired lately. They share one read of the chain. */
export const useCounts = (inputs: Array<MonitorInput>) => {
  const { data, error } = useApi(COUNT, { inputs }, { once: true, enabled: inputs.length > 0 })
  const { counts, notes = error ? [`Not counted: ${error.message}`] : [] } = data?.countRecentMatches ?? {}
  const of = (id: string) => counts?.[inputs.findIndex((one) => one.id === id)] ?? (error ? "not counted" : "counting…")
  return { of, notes }
}

/** A preset's monitors, or why it has none. */
export type Generated = ReadonlyArray<MonitorInput> | "incomplete" | "pending"

interface Props {
  readonly subject: { readonly network: string; readonly address: string }
  readonly suggestion: Suggestion
  /** Of the monitors with the default values. */
  readonly counts: ReturnType<typeof useCounts>
  readonly existing: ReadonlySet<string>
  readonly isTicked: boolean
  readonly onTick: (isTicked: boolean) => void
  /** Whether someone has tried to save, so that missing values are errors. */
  readonly isUsed: boolean
  readonly onGenerated: (generated: Generated) => void
  readonly onOpen: (monitor: MonitorInput) => void
}

export const PresetRow = (props: Props) => {
  const { subject, suggestion, existing, isTicked, isUsed, onOpen } = props
  const { name, description, parameters } = suggestion.preset
  const [typed, setTyped] = useState<Readonly<Record<string, string>>>({})
  const given = Object.fromEntries(Object.entries(typed).filter(([, text]) => text.trim() !== ""))
  // Each set of values asks the node again.
  const [values, isCurrent] = usePaused(given, 600)
  const missingIn = (some: typeof given) => parameters.filter((one) => one.required && !(one.name in some))
  const isOwn = Object.keys(values).length > 0
  const enabled = isOwn && missingIn(values).length === 0
  const { data, error, refetch } = useApi(GENERATE, { ...subject, preset: name, values }, { once: true, enabled })
  const monitors = isOwn ? (data?.inspectAddress.monitors ?? []) : suggestion.monitors
  const inputs = inputsOf(monitors)
  const ownCounts = useCounts(isOwn ? inputs : [])
  const counts = isOwn ? ownCounts : props.counts

  const isPending = !isCurrent || (enabled && data === undefined && error === null)
  const state = isPending ? "pending" : inputs.length === 0 ? "incomplete" : JSON.stringify(inputs)
  const report = useEffectEvent(() => props.onGenerated(state === "pending" || state === "incomplete" ? state : inputs))
  useEffect(() => report(), [state])

  const missing = missingIn(given)
  const problems = isCurrent ? (error?.problems ?? []) : []
  const isExplained = parameters.some((one) => errorAt(problems, one.name) !== undefined)
  const notes = [...monitors.map(({ warning }) => warning), ...ownCounts.notes]
  return (
    <li className="editor-preset">
      <div>
        <Checkbox isSelected={isTicked} onChange={props.onTick}>
          <strong>{labelOf(name)}</strong> <span className="muted">{description}</span>
        </Checkbox>
        {isTicked && parameters.length > 0 && (
          <div className="editor-values">
            {parameters.map((one) => (
              <TextField
                key={one.name}
                label={labelOf(one.name)}
                isRequired={one.required}
                isCode={one.type === "address"}
                placeholder={one.default ?? undefined}
                description={sentence(one.description)}
                value={typed[one.name] ?? ""}
                onChange={(text) => setTyped({ ...typed, [one.name]: text })}
                error={isUsed && missing.includes(one) ? "This needs a value." : errorAt(problems, one.name)}
              />
            ))}
          </div>
        )}
        {isCurrent && error !== null && !isExplained && (
          <p className="row editor-note" role="alert">
            <span className="field-error">{error.message}</span>
            <Button onPress={() => void refetch()}>Try again</Button>
          </p>
        )}
        {[...new Set(notes.filter((note) => note !== null && !props.counts.notes.includes(note)))].map((note) => (
          <p key={note} className="hint editor-note">
            {note}
          </p>
        ))}
      </div>
      <div className="editor-generated">
        {inputs.length === 0 && missing.length > 0 && (
          <span className="muted">needs {missing.map((one) => labelOf(one.name).toLowerCase()).join(" and ")}</span>
        )}
        {inputs.map((monitor) => (
          <div key={monitor.id}>
            {inputs.length > 1 && <span className="muted editor-title">{monitor.title}</span>}
            {existing.has(monitor.id) ? <Badge tone="neutral">Exists</Badge> : <span>{counts.of(monitor.id)}</span>}
            <SeverityBadge severity={monitor.severity ?? "WARNING"} />
            <Button
              variant="quiet"
              className="editor-inline"
              aria-label={`Edit ${monitor.title ?? monitor.id}`}
              onPress={() => onOpen(monitor)}
            >
              Edit
            </Button>
          </div>
        ))}
      </div>
    </li>
  )
}

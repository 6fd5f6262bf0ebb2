import { useEffect, useEffectEvent } from "react"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { Badge, SeverityBadge } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Checkbox, TextField } from "../../ui/fields.tsx"
import { errorAt } from "../../ui/problems.ts"
import { labelOf } from "../../ui/schema-form/schema.ts"
import { usePaused } from "../../ui/typing.ts"
import { visible } from "../../ui/values.tsx"
import type { MonitorInput } from "./draft.ts"

export const Offered = graphql(`
  fragment Offered on Offer {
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
    values
    widened
    leftOut
    advice {
      text
      values
    }
    monitors {
      input
      warning
      fired
      isNoise
      stored {
        input
      }
    }
  }
`)

export type Offer = ResultOf<typeof Offered>
export type OfferedMonitor = Offer["monitors"][number]
export type Values = Readonly<Record<string, string>>

const GENERATE = graphql(
  `
    query GenerateMonitors($network: ID!, $address: String!, $preset: String!, $values: JSON) {
      inspectAddress(network: $network, address: $address) {
        offered(preset: $preset, values: $values) {
          offers {
            ...Offered
          }
          notes
        }
      }
    }
  `,
  [Offered],
)

/**
 * Gives a text a capital letter and a full stop. The API's notes and descriptions are worded as parts of a sentence.
 */
export const sentence = (text: string): string =>
  text.replace(/^./, (first) => first.toUpperCase()).replace(/(?<!\.)$/, ".")

export const inputOf = ({ input }: { readonly input: unknown }) => input as MonitorInput

/** A preset's monitors, or why it has none. */
export type Generated = ReadonlyArray<OfferedMonitor> | "incomplete" | "pending"

interface Props {
  readonly subject: { readonly network: string; readonly address: string }
  /** What the preset offers without values of the user. */
  readonly offer: Offer
  /** The notes that the page shows already. */
  readonly notes: ReadonlyArray<string>
  /** The values that the watch has for the preset. */
  readonly inherited: Values
  readonly typed: Values
  readonly onType: (typed: Values) => void
  readonly isTicked: boolean
  readonly onTick: (isTicked: boolean) => void
  /** Whether someone has tried to save, so that missing values are errors. */
  readonly isUsed: boolean
  readonly onGenerated: (generated: Generated) => void
  readonly onOpen: (monitor: MonitorInput) => void
}

const Status = ({ stored, fired }: OfferedMonitor) =>
  stored === null ? <span>{fired}</span> : <Badge tone="neutral">Exists</Badge>

export const PresetRow = (props: Props) => {
  const { subject, offer: usual, inherited, typed, onType, isTicked, isUsed, onOpen } = props
  const { name, description, parameters } = usual.preset
  const chosen = usual.values as Values
  // A blank removes a value that the offer came with.
  const own = Object.entries(typed).filter(
    ([key, text]) => text.trim() !== "" || (key in chosen && !(key in inherited)),
  )
  const given = { ...inherited, ...Object.fromEntries(own) }
  // Each set of values asks the node again.
  const [values, isCurrent] = usePaused(given, 600)
  const missingIn = (some: typeof given) => parameters.filter((one) => one.required && !(one.name in some))
  const isOwn = Object.keys(values).length > 0
  const enabled = isOwn && missingIn(values).length === 0
  const { data, error, refetch } = useApi(
    GENERATE,
    { ...subject, preset: name, values: { ...chosen, ...values } },
    { once: true, enabled },
  )
  const offer = isOwn ? data?.inspectAddress.offered.offers[0] : usual
  const monitors = offer?.monitors ?? []
  const inputs = monitors.map(inputOf)
  // A preset may watch both an event and its effect, under one title.
  const titles = inputs.map(({ id, title, selector }) =>
    inputs.some((other) => other.id !== id && other.title === title)
      ? `${title} (${(selector as Values)["kind"] ?? id})`
      : (title ?? id),
  )
  const advised = Object.entries((offer?.advice?.values ?? {}) as Values)

  const isPending = !isCurrent || (enabled && data === undefined && error === null)
  const state = isPending ? "pending" : inputs.length === 0 ? "incomplete" : JSON.stringify(inputs)
  const report = useEffectEvent(() =>
    props.onGenerated(state === "pending" || state === "incomplete" ? state : monitors),
  )
  useEffect(() => report(), [state])

  const missing = missingIn(given)
  const problems = isCurrent ? (error?.problems ?? []) : []
  const isExplained = parameters.some((one) => errorAt(problems, one.name) !== undefined)
  const notes = [
    ...monitors.map(({ warning }) => warning),
    offer?.widened,
    isTicked ? null : offer?.leftOut,
    ...(data?.inspectAddress.offered.notes ?? []),
  ]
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
                placeholder={inherited[one.name] ?? one.default ?? undefined}
                description={sentence(one.description)}
                value={typed[one.name] ?? (one.name in inherited ? "" : (chosen[one.name] ?? ""))}
                onChange={(text) => onType({ ...typed, [one.name]: text })}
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
        {[...new Set(notes.filter((note) => note && !props.notes.includes(note)))].map((note) => (
          <p key={note} className="hint editor-note">
            {note}
          </p>
        ))}
        {isTicked && offer?.advice && (
          <p className="hint editor-note">
            {visible(offer.advice.text)}{" "}
            {advised.length > 0 && (
              <Button
                variant="quiet"
                className="editor-inline"
                onPress={() => onType({ ...typed, ...Object.fromEntries(advised) })}
              >
                Fill in {advised.map(([key]) => key).join(" and ")}
              </Button>
            )}
          </p>
        )}
      </div>
      <div className="editor-generated">
        {inputs.length === 0 && missing.length > 0 && (
          <span className="muted">needs {missing.map((one) => labelOf(one.name).toLowerCase()).join(" and ")}</span>
        )}
        {inputs.map((monitor, i) => (
          <div key={monitor.id}>
            {inputs.length > 1 && <span className="muted editor-title">{titles[i]}</span>}
            <Status {...monitors[i]!} />
            <SeverityBadge severity={monitor.severity ?? "WARNING"} />
            {monitor.gate?.criticalWhen && <SeverityBadge severity="CRITICAL" />}
            <Button
              variant="quiet"
              className="editor-inline"
              aria-label={`Edit ${titles[i]}`}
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

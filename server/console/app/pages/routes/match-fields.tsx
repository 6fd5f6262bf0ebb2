import { type ReactNode, useEffect, useRef, useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import type { Problem } from "../../api/request.ts"
import { capitalised } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Checkboxes, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { MonitorPicker } from "../../ui/pickers.tsx"
import { errorAt, problemsText, problemsUnder } from "../../ui/problems.ts"
import { Fold } from "../../ui/schema-form/fold.tsx"
import { RowsField } from "../../ui/schema-form/rows.tsx"
import { useSettled } from "../../ui/typing.ts"
import "../../ui/schema-form/schema-form.css"
import { counted } from "../../ui/values.tsx"
import { idsOf, type Matcher, Names, orNull, SEVERITIES } from "./match.tsx"

interface IdsProps {
  readonly label: string
  readonly description?: string
  readonly error?: string
  readonly values: ReadonlyArray<string>
  readonly onChange: (values: ReadonlyArray<string>) => void
}

const MAX_UNFOLDED = 12

/** A checkbox for each id, also for those that were chosen but are no longer offered. */
export const IdCheckboxes = ({ ids, ...props }: IdsProps & { readonly ids: ReadonlyArray<string> }) => {
  const [initial] = useState(props.values)
  const options = [...new Set([...ids, ...initial, ...props.values])].map((id) => ({ value: id, label: id }))
  const boxes = <Checkboxes {...props} options={options} />
  return options.length <= MAX_UNFOLDED ? (
    boxes
  ) : (
    <Fold title={`${props.label}: ${props.values.length} of ${options.length} chosen`} isNeeded={!!props.error}>
      {boxes}
    </Fold>
  )
}

const MonitorsField = ({ label, error, values, onChange }: IdsProps) => {
  const place = useRef<HTMLDivElement>(null)
  // After each change, the picker starts anew, closed and with the focus.
  const [changes, setChanges] = useState(0)
  useEffect(() => void (changes > 0 && place.current?.querySelector("input")?.focus()), [changes])
  const change = (ids: ReadonlyArray<string>) => (onChange([...new Set(ids)]), setChanges(changes + 1))
  return (
    <div ref={place} className="field">
      <MonitorPicker
        key={changes}
        isAdding
        label={label}
        placeholder={values.length === 0 ? "Any monitor. Type to name one" : "Add another"}
        error={error}
        value=""
        onChange={(id) => id !== "" && change([...values, id])}
      />
      {values.length > 0 && (
        <div className="row rule-chosen">
          {values.map((id) => (
            <Button key={id} aria-label={`Remove ${id}`} onPress={() => change(values.filter((one) => one !== id))}>
              <span className="truncate">{id}</span>
              <span className="muted">×</span>
            </Button>
          ))}
        </div>
      )}
    </div>
  )
}

const NETWORKS = graphql(`
  query NetworksOfMatch {
    networks {
      id
    }
  }
`)

interface Props {
  readonly value: Matcher
  readonly onChange: (match: Matcher) => void
  /** The problems, with paths that start within `match`. */
  readonly problems: ReadonlyArray<Problem>
  /** The fields that only a silence has. */
  readonly children?: ReactNode
}

export const MatchFields = ({ value, onChange, problems, children }: Props) => (
  <fieldset className="panel padded rule-match">
    <legend className="label">Which monitors</legend>
    <p className="hint">A monitor must fit every field that you fill in.</p>
    <MonitorsField
      label="Monitors"
      error={errorAt(problems, "monitors")}
      values={value.monitors ?? []}
      onChange={(ids) => onChange({ ...value, monitors: orNull(ids) })}
    />
    {children}
    <Checkboxes
      label="Severity"
      error={errorAt(problems, "severity")}
      options={SEVERITIES.map((severity) => ({ value: severity, label: capitalised(severity) }))}
      values={value.severity ?? []}
      onChange={(severities) => onChange({ ...value, severity: orNull(severities) })}
    />
    <Loaded query={useApi(NETWORKS, {})}>
      {({ networks }) => (
        <IdCheckboxes
          label="Networks"
          description={networks.length === 0 ? "There is no network yet." : undefined}
          error={errorAt(problems, "networks")}
          ids={idsOf(networks)}
          values={value.networks ?? []}
          onChange={(ids) => onChange({ ...value, networks: orNull(ids) })}
        />
      )}
    </Loaded>
    <RowsField
      label="Labels"
      nameLabel="Name"
      isSecret={false}
      problems={problemsUnder(problems, "labels")}
      value={value.labels ?? undefined}
      onChange={(labels) => onChange({ ...value, labels: labels ?? null })}
      control={(control) => (
        <TextField
          label={control.label}
          isLabelHidden
          isCode
          placeholder="Value"
          error={problemsText(control.problems)}
          value={String(control.value ?? "")}
          onChange={(text) => control.onChange(text || undefined)}
        />
      )}
    />
  </fieldset>
)

const SELECTED = graphql(`
  query SelectedMonitors($match: MatcherInput!) {
    searchMonitors(match: $match, first: 5) {
      totalCount
      edges {
        node {
          id
        }
      }
    }
  }
`)

/** Which monitors a `match` selects at the moment. */
export const SelectedNow = ({ match }: { readonly match: Matcher }) => {
  const query = useApi(SELECTED, { match: useSettled(match) }, { keepPrevious: true })
  // A label that is only half written is no failure yet.
  if (query.error?.code === "INVALID") return <p className="muted">This selection is not valid yet.</p>
  return (
    <Loaded query={query}>
      {({ searchMonitors: { totalCount, edges } }) =>
        totalCount === 0 ? (
          <p className="rule-warning" data-tone="warning">
            This selects no monitor now.
          </p>
        ) : (
          totalCount !== match.monitors?.length && (
            <p className="muted">
              This selects {counted(totalCount, "monitor")} now:{" "}
              <Names names={edges.map(({ node }) => node.id)} count={totalCount} />.
            </p>
          )
        )
      }
    </Loaded>
  )
}

import { type ReactNode, useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import type { Problem } from "../../api/request.ts"
import { capitalised } from "../../ui/badge.tsx"
import { Checkbox, Select, TextField } from "../../ui/fields.tsx"
import { Section } from "../../ui/page.tsx"
import { errorAt, problemsUnder } from "../../ui/problems.ts"
import { usePaused } from "../../ui/typing.ts"
import type { Vocabulary } from "./cel.ts"
import { addressOf, type Draft, idOf, type MonitorInput, type Selector } from "./draft.ts"
import { examplesFor } from "./examples.ts"
import { ExpressionField, Expressions } from "./expression-field.tsx"
import { GateFields } from "./gate-fields.tsx"
import { SelectorFields } from "./selector-fields.tsx"
import { SinksField } from "./sinks-field.tsx"
import { blankSelector, moduleOf, selectorSchemaOf, type Sources } from "./sources.ts"

const DESCRIBE = graphql(`
  query DescribeSelector($network: ID!, $selector: JSON!) {
    describeSelector(network: $network, selector: $selector)
  }
`)

/** The paths whose problems are shown under their fields. */
export const FIELDS = "id network selector predicate gate title severity labels message sinks".split(" ")

const SEVERITIES = (["INFO", "WARNING", "CRITICAL"] as const).map((value) => ({ value, label: capitalised(value) }))

const Part = ({ title, children }: { readonly title: string; readonly children: ReactNode }) => (
  <Section title={title}>
    <div className="panel padded editor-fields">{children}</div>
  </Section>
)

interface Props {
  readonly sources: Sources
  readonly draft: Draft
  readonly input: MonitorInput
  readonly isStored: boolean
  readonly onChange: (changed: Partial<Draft>) => void
  readonly problems: ReadonlyArray<Problem>
  readonly isChecked: boolean
}

export const DraftFields = ({ sources, draft, input, isStored, onChange, problems, isChecked }: Props) => {
  const { network, selector } = draft
  const [described] = usePaused({ network, selector }, 300)
  // Why a selector cannot be described shows at its fields.
  const vocabulary = useApi(DESCRIBE, described).data?.describeSelector as Vocabulary | undefined
  const examples = examplesFor(vocabulary, selector)
  const bind = <Key extends "title" | "severity" | "labels" | "message" | "predicate">(key: Key) => ({
    value: draft[key],
    onChange: (value: Draft[Key]) => onChange({ [key]: value }),
    error: errorAt(problems, key),
  })

  // Each plugin has its own form of selectors.
  const [left, setLeft] = useState<Readonly<Record<string, Selector>>>({})
  const module = moduleOf(sources, network) ?? ""
  const chooseNetwork = (next: string) => {
    const selectors = { ...left, [module]: selector }
    setLeft(selectors)
    onChange({
      network: next,
      selector: selectors[moduleOf(sources, next) ?? ""] ?? blankSelector(selectorSchemaOf(sources, next)),
    })
  }

  return (
    <Expressions value={{ vocabulary, problems, isChecked }}>
      <Part title="What to watch">
        <Select
          label="Network"
          options={sources.networks.map(({ id }) => ({ value: id, label: id }))}
          value={network}
          onChange={chooseNetwork}
          error={errorAt(problems, "network")}
        />
        <SelectorFields
          key={module}
          schema={selectorSchemaOf(sources, network)}
          network={network}
          knownAddress={isStored ? addressOf(draft.base.selector as Selector) : undefined}
          value={selector}
          onChange={(changed) => onChange({ selector: changed })}
          problems={problemsUnder(problems, "selector")}
        />
      </Part>
      <Part title="When it fires">
        <ExpressionField
          path="predicate"
          label="Predicate"
          example={examples.predicate}
          description={`Optional. Only events for which it is true pass. ${
            vocabulary ? "Ctrl+Space lists fields and functions." : "Complete the selector to get its fields listed."
          }`}
          value={draft.predicate}
          onChange={(predicate) => onChange({ predicate })}
        />
        <GateFields
          gate={draft.gate}
          onChange={(gate) => onChange({ gate })}
          examples={examples}
          lists={vocabulary?.lists ?? []}
          problems={problems}
        />
      </Part>
      <Part title="What it says">
        <div className="editor-pair">
          <TextField {...bind("title")} label="Title" description="The heading of its messages." />
          <Select {...bind("severity")} label="Severity" options={SEVERITIES} />
        </div>
        <TextField
          {...bind("message")}
          label="Message"
          isCode
          rows={2}
          placeholder={`e.g. ${examples.message}`}
          description="Optional. A template in place of the default sentence."
        />
      </Part>
      <Part title="Who gets it">
        <SinksField
          monitors={[input]}
          values={draft.sinks}
          onChange={(sinks) => onChange({ sinks })}
          error={errorAt(problems, "sinks")}
        />
        <TextField
          {...bind("labels")}
          label="Labels"
          isCode
          rows={2}
          placeholder="e.g. team=security"
          description="Optional. One on each line. Routes and silences select monitors by them."
        />
      </Part>
      <div className={isStored ? undefined : "panel padded editor-fields"}>
        {!isStored && (
          <TextField
            label="Id"
            isCode
            value={idOf(draft)}
            onChange={(id) => onChange({ id })}
            description="Its name in seeds, routes and the API. It cannot be changed later."
            error={errorAt(problems, "id")}
          />
        )}
        <Checkbox isSelected={draft.enabled} onChange={(enabled) => onChange({ enabled })}>
          Enabled
        </Checkbox>
      </div>
    </Expressions>
  )
}

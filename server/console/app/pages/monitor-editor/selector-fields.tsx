import { Fragment, useState } from "react"
import type { Problem } from "../../api/request.ts"
import { Select } from "../../ui/fields.tsx"
import { errorAt, isAt, problemsUnder } from "../../ui/problems.ts"
import { SchemaFields } from "../../ui/schema-form/schema-fields.tsx"
import { type JsonSchema, labelOf } from "../../ui/schema-form/schema.ts"
import { addressOf, pick, type Selector } from "./draft.ts"
import { membersSchema } from "./reads/members.ts"
import { ReadsField } from "./reads/reads-field.tsx"
import { SignaturesField } from "./signatures-field.tsx"
import { kindsOf } from "./sources.ts"

/** The optional keys that are not folded away. */
const COMMON = ["address", "from", "to", "min_value", "every", "include"]

/** Labels for the keys of a state selector whose names say too little. */
const STATE_LABELS: Readonly<Record<string, string>> = {
  every: "How often to read",
  each: "Repeat for each",
  ago: "Compare with how long ago",
  window: "Window for highest and lowest",
}

const stateProperties = ({ properties = {} }: JsonSchema): Readonly<Record<string, JsonSchema>> =>
  Object.fromEntries(
    Object.entries(properties).map(([key, one]) => [
      key,
      { ...(key === "each" ? membersSchema(one) : one), title: STATE_LABELS[key] ?? one.title },
    ]),
  )

interface Props {
  readonly schema: JsonSchema | null
  readonly network: string
  readonly knownAddress: string | undefined
  readonly value: Selector
  readonly onChange: (selector: Selector) => void
  /** The selector's problems, with paths that start at it. */
  readonly problems: ReadonlyArray<Problem>
}

const KindFields = ({ schema, value, onChange, problems, ...props }: Props & { readonly schema: JsonSchema }) => {
  const { reads } = schema.properties ?? {}
  const read = reads?.additionalProperties || {}
  // Another plugin may mean something else by `reads`.
  const hasReads = ["function", "plugin", "storage", "decimals", "unit"].every((key) => read.properties?.[key])
  const isState = hasReads && schema.properties?.["each"] !== undefined
  const properties = isState ? stateProperties(schema) : (schema.properties ?? {})
  // New monitors get their signatures ticked in an ABI, and store only those.
  const [hasAbi] = useState("abi" in value)
  const item = (["event", "function"] as const).find((key) => key in properties && "abi" in properties)
  if (item === undefined && !hasReads)
    return <SchemaFields {...{ schema, value, onChange, problems }} common={COMMON} />
  const part = (isShown: (key: string) => boolean) => {
    const isOwn = (key: string) => key === "kind" || isShown(key)
    return (
      <SchemaFields
        schema={{ ...schema, properties: pick(properties, isOwn) }}
        common={isState ? ["every", "each"] : COMMON}
        value={pick(value, isOwn)}
        onChange={(own) => onChange({ kind: value["kind"], ...pick(value, (key) => !isOwn(key)), ...own })}
        problems={problems.filter(({ path }) => isShown(path.split(".", 1)[0]!))}
      />
    )
  }
  const readsField = hasReads && (
    <ReadsField
      schema={read}
      network={props.network}
      selector={value}
      isRequired={isState}
      onChange={(changed) => onChange(pick({ ...value, reads: changed }))}
      problems={problemsUnder(problems, "reads")}
    />
  )
  const isOther = (key: string) => !hasReads || key !== "reads"
  if (item === undefined)
    return (
      <>
        {isState && readsField}
        {part(isOther)}
        {!isState && readsField}
      </>
    )
  return (
    <>
      {part((key) => key === "address")}
      <SignaturesField
        {...props}
        kind={item}
        address={addressOf(value)}
        value={value[item]}
        onChange={(signatures) => onChange(pick({ ...value, [item]: signatures }))}
        error={errorAt(problems, item)}
      />
      {part((key) => key !== "address" && key !== item && (hasAbi || key !== "abi") && isOther(key))}
      {readsField}
    </>
  )
}

/** The selector's kind and its fields, from the plugin's schema. */
export const SelectorFields = (props: Props) => {
  const { schema, value, onChange, problems } = props
  // The arrow keys pass through the other kinds, which must not drop what was typed.
  const [left, setLeft] = useState<Readonly<Record<string, Selector>>>({})
  const kinds = kindsOf(schema)
  if (kinds.size === 0) return <SchemaFields {...{ schema, value, onChange, problems }} />
  const kind = String(value["kind"] ?? "")
  const member = kinds.get(kind)
  const choose = (next: string) => {
    const isShared = (key: string) => COMMON.includes(key) && key in (kinds.get(next)?.properties ?? {})
    setLeft({ ...left, [kind]: value })
    onChange({ ...left[next], kind: next, ...pick(value, isShared) })
  }
  return (
    <>
      <Select
        label="Kind"
        description={member?.properties?.["kind"]?.description}
        options={[...kinds.keys()].map((one) => ({ value: one, label: labelOf(one) }))}
        value={kind}
        onChange={choose}
        error={errorAt(problems, "kind")}
      />
      <Fragment key={kind}>
        {member && <KindFields {...props} schema={member} problems={problems.filter((one) => !isAt(one, "kind"))} />}
      </Fragment>
    </>
  )
}

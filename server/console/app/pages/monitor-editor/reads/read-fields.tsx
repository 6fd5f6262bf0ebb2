import { Fragment, type ReactNode, useEffect, useEffectEvent, useRef, useState } from "react"
import type { Problem } from "../../../api/request.ts"
import { Select } from "../../../ui/fields.tsx"
import { errorAt, isAt, problemsUnder } from "../../../ui/problems.ts"
import { SchemaField, SchemaFields } from "../../../ui/schema-form/schema-fields.tsx"
import { type JsonObject, type JsonSchema, labelOf } from "../../../ui/schema-form/schema.ts"
import { visible } from "../../../ui/values.tsx"
import { parametersOf, viewSignatureOf } from "../abi.ts"
import { addressOf, pick } from "../draft.ts"
import { ArgumentField, argumentsFor } from "./arguments.tsx"
import { FunctionField } from "./function-field.tsx"
import { ALL_KINDS, KEYS_OF_KINDS, type Kind, kindOf, KINDS, placeholdersOf, type Read, withExamples } from "./read.ts"
import { type Unit, useUnit } from "./sample.ts"
import { ValueNow } from "./value-now.tsx"

const isRare = (key: string) => ![...KEYS_OF_KINDS, "decimals", "unit"].includes(key)

const namesUnit = (read: Read) => "decimals" in read || "unit" in read

/** Fills in the unit that the contract tells, and takes it back for another read. One that someone wrote stays. */
const useFilledUnit = ({ decimals, unit }: Unit, read: Read, set: (keys: Read) => void) => {
  const filled = useRef<Unit>({})
  const fill = useEffectEvent(() => {
    const isOurs = read["decimals"] === filled.current.decimals && read["unit"] === filled.current.unit
    if (!isOurs || (decimals === read["decimals"] && unit === read["unit"])) return
    filled.current = { decimals, unit }
    set({ decimals, unit })
  })
  useEffect(() => fill(), [decimals, unit])
}

export interface ReadContext {
  /** The schema of one read. */
  readonly schema: JsonSchema
  readonly network: string
  /** The values of placeholders that the selector itself tells. */
  readonly examples: JsonObject
}

interface Props extends ReadContext {
  readonly name: string
  readonly nameField: ReactNode
  readonly value: Read
  readonly onChange: (read: Read) => void
  readonly problems: ReadonlyArray<Problem>
}

/** The fields of one read. It changes only the keys that someone edits. */
export const ReadFields = ({ schema, network, examples, name, nameField, value, onChange, problems }: Props) => {
  const { properties = {} } = schema
  const [kind, setKind] = useState(kindOf(value))
  // The arrow keys pass through the other kinds, which must not drop what was typed.
  const [left, setLeft] = useState<Partial<Record<Kind, Read>>>({})
  // Opening a monitor asks no node.
  const [isEdited, setEdited] = useState(false)
  const [typedExamples, setTypedExamples] = useState<JsonObject>({})
  const [hadUnit] = useState(namesUnit(value))
  const change = (read: Read) => (setEdited(true), onChange(pick(read)))
  const set = (keys: Read) => change({ ...value, ...keys })
  const tried = withExamples(value, { ...examples, ...pick(typedExamples) })
  const asked = String(value["network"] ?? network)
  // Not that of an example, as other members may have other decimals.
  const told = useUnit(asked, value, isEdited)
  useFilledUnit(told, value, set)

  const [target] = KINDS[kind].keys
  const choose = (next: Kind) => {
    const address = kind !== "plugin" && next !== "plugin" && { [KINDS[next].keys[0]]: value[target] }
    setLeft({ ...left, [kind]: pick(value, (key) => KEYS_OF_KINDS.includes(key)) })
    setKind(next)
    change({ ...left[next], ...address, ...pick(value, (key) => !KEYS_OF_KINDS.includes(key)) })
  }
  const bind = (key: string) => ({
    label: labelOf(key),
    value: value[key],
    onChange: (inner: unknown) => set({ [key]: inner }),
    problems: problemsUnder(problems, key),
  })

  const { enum: plugins = [], enumDescriptions = [] } = properties["plugin"] ?? {}
  const signatureOfPlugin = (plugin: unknown) => enumDescriptions[plugins.indexOf(plugin)] ?? ""
  const signature = kind === "plugin" ? signatureOfPlugin(value["plugin"]) : viewSignatureOf(value["function"] ?? "")
  const parameters = parametersOf(signature)
  const args = [value["args"] ?? []].flat()
  const setArgument = (index: number, argument: unknown) =>
    set({ args: parameters.map((_, i) => (i === index ? argument : args[i]) ?? null) })

  const shown = [
    ...KINDS[kind].keys.filter((key) => key !== "args"),
    ...parameters.map((_, i) => `args.${i}`),
    "decimals",
    "unit",
  ]
  // The server's problem about a read without a kind names keys that the form does not show.
  const others = problems
    .filter((one) => !shown.some((key) => isAt(one, key)))
    .map((one) => (one.path !== "" || kind in value ? one : { ...one, message: "Complete this read." }))
  const unlikeContract = (key: keyof Unit) =>
    told[key] === undefined || told[key] === value[key] ? undefined : `The contract says ${told[key]}.`
  // The other kinds know their unit.
  const hasUnit = ["function", "plugin", "storage"].includes(kind) || hadUnit || namesUnit(value)
  return (
    <>
      <div className="read-pair">
        <Select
          label="What to read"
          options={ALL_KINDS.filter((one) => one !== "plugin" || one === kind || plugins.length > 0).map((one) => ({
            value: one,
            label: KINDS[one].label,
          }))}
          value={kind}
          onChange={choose}
        />
        {nameField}
      </div>
      <Fragment key={kind}>
        {kind === "plugin" ? (
          <SchemaField
            {...bind("plugin")}
            schema={properties["plugin"]!}
            isRequired
            onChange={(plugin) => set({ plugin, args: argumentsFor(signatureOfPlugin(plugin), signature, args) })}
          />
        ) : (
          <ArgumentField
            {...bind(target)}
            type="address"
            label={kind === "function" || kind === "storage" ? "Contract" : "Account"}
          />
        )}
        {kind === "function" && (
          <FunctionField
            network={asked}
            address={addressOf(tried)}
            isAutomatic={isEdited}
            value={signature}
            onChange={(next) => set({ function: next || undefined, args: argumentsFor(next, signature, args) })}
            error={errorAt(problems, "function")}
          />
        )}
        {kind === "storage" && (
          <div className="read-pair">
            <ArgumentField {...bind("slot")} type="uint256" />
            <ArgumentField {...bind("type")} type="" fallback="bytes32" />
          </div>
        )}
        {parameters.map((parameter, i) => (
          <ArgumentField
            key={i}
            type={parameter.type}
            label={visible(`${parameter.name || `Argument ${i + 1}`} (${parameter.type})`)}
            value={args[i] ?? undefined}
            onChange={(argument) => setArgument(i, argument)}
            problems={problemsUnder(problems, `args.${i}`)}
          />
        ))}
      </Fragment>
      {hasUnit && (
        <div className="read-pair">
          <SchemaField
            {...bind("decimals")}
            schema={properties["decimals"]!}
            description={unlikeContract("decimals")}
          />
          <SchemaField {...bind("unit")} schema={properties["unit"]!} description={unlikeContract("unit")} />
        </div>
      )}
      {placeholdersOf(value).map((placeholder) => (
        <ArgumentField
          key={placeholder}
          type=""
          label={`Example of ${placeholder}`}
          description="Only to see a value now. It is not saved."
          fallback={examples[placeholder]}
          value={typedExamples[placeholder]}
          onChange={(example) => setTypedExamples({ ...typedExamples, [placeholder]: example })}
          problems={[]}
        />
      ))}
      {/* A plugin may call a web service with its arguments, so it gets no half-typed ones. */}
      <ValueNow
        {...{ network, name }}
        read={tried}
        isAutomatic={isEdited && kind !== "plugin" && problems.length === 0}
      />
      <SchemaFields
        schema={{ ...schema, properties: pick(properties, isRare) }}
        common={[]}
        rare={Object.keys(properties)}
        value={pick(value, isRare)}
        onChange={(rare) => change({ ...pick(value, (key) => !isRare(key)), ...rare })}
        problems={others}
      />
    </>
  )
}

/*
 * Builds a form from a JSON Schema, so that the console can edit the config or selector of a plugin that it does not
 * know.
 *
 * 1. `ObjectFields` shows a field for each key, and folds the rarely needed ones under "More settings".
 * 2. `SchemaField` finds the shapes that a value may have, and lets the user choose if there are several. A value that
 *    fits none is edited as JSON, so that it is not lost.
 * 3. `ShapeField` picks the control for one shape, and recurses into lists, maps and objects.
 *
 * For example, a config has 7 keys, of which 1 is required and 1 other already has a value. The form shows those 2 and
 * folds the other 5, unless one of them has a problem. An object with at most 4 keys shows them all, apart from those
 * named in `rare`.
 */
import { useState } from "react"
import type { Problem } from "../../api/request.ts"
import { Select } from "../fields.tsx"
import { isAt, problemsText, problemsUnder } from "../problems.ts"
import { Fold } from "./fold.tsx"
import { Group, RowsField } from "./rows.tsx"
import {
  ChoiceField,
  ChoicesField,
  type ControlProps,
  JsonField,
  LinesField,
  ScalarField,
  SecretField,
} from "./scalar-fields.tsx"
import "./schema-form.css"
import {
  choicesOf,
  constantsOf,
  describedByLabels,
  fits,
  isMask,
  isObject,
  type JsonObject,
  type JsonSchema,
  labelOf,
  type Shape,
  shapeIndexOf,
  shapesOf,
} from "./schema.ts"

/** An object with this many keys or fewer folds none away. */
const FEW_KEYS = 4

interface ObjectProps {
  readonly schema: JsonSchema
  readonly value: JsonObject
  readonly onChange: (value: JsonObject) => void
  readonly problems: ReadonlyArray<Problem>
  readonly common?: ReadonlyArray<string>
  /** Optional keys that are folded away even if there are few. */
  readonly rare?: ReadonlyArray<string>
}

const ObjectFields = ({ schema, value, onChange, problems, common, rare = [] }: ObjectProps) => {
  const { properties = {}, required = [] } = schema
  const constants = constantsOf(schema)
  const known = Object.keys(properties).filter((key) => !Object.hasOwn(constants, key))
  // Fields must not move or vanish while someone types.
  const [given] = useState(() => Object.keys(value))
  const unknown = given.filter((key) => !Object.hasOwn(properties, key))
  const usual = common ?? (known.some((key) => required.includes(key)) ? [] : known.slice(0, 1))
  const ordinary = known.filter((key) => !rare.includes(key))
  const few = ordinary.length <= FEW_KEYS ? ordinary : []
  const first = known.filter((key) => [few, required, usual, given].some((keys) => keys.includes(key)))
  const folded = known.filter((key) => !first.includes(key))
  const set = (key: string, inner: unknown) => {
    const entries = Object.entries({ ...constants, ...value, [key]: inner })
    onChange(Object.fromEntries(entries.filter(([, one]) => one !== undefined)))
  }
  const field = (key: string) => (
    <SchemaField
      key={key}
      schema={unknown.includes(key) ? schema.additionalProperties || {} : describedByLabels(key, properties)}
      label={(unknown.includes(key) ? key : properties[key]!.title) ?? labelOf(key)}
      isRequired={required.includes(key)}
      value={Object.hasOwn(value, key) ? value[key] : undefined}
      onChange={(inner) => set(key, inner)}
      problems={problemsUnder(problems, key)}
    />
  )
  const others = problemsText(problems.filter((problem) => ![...known, ...unknown].some((key) => isAt(problem, key))))
  return (
    <div className="schema-fields">
      {[...first, ...unknown].map(field)}
      {others && <p className="field-error">{others}</p>}
      {folded.length > 0 && (
        <Fold title="More settings" isNeeded={folded.some((key) => problems.some((problem) => isAt(problem, key)))}>
          {folded.map(field)}
        </Fold>
      )}
    </div>
  )
}

/** Whether an object has only a few integers, whose fields fit side by side. */
const isCompact = ({ properties = {} }: JsonSchema): boolean =>
  Object.keys(properties).length <= 3 && Object.values(properties).every(({ type }) => type === "integer")

const ShapeField = ({
  shape,
  isSecret,
  ...props
}: ControlProps & { readonly shape: Shape; readonly isSecret: boolean }) => {
  switch (shape.kind) {
    case "scalar": {
      const choices = choicesOf(shape.members)
      if (choices !== undefined) return <ChoiceField {...props} choices={choices} />
      const Field = isSecret ? SecretField : ScalarField
      return <Field {...props} members={shape.members} />
    }
    case "lines": {
      const choices = choicesOf(shape.members)
      if (choices !== undefined) return <ChoicesField {...props} choices={choices} />
      return <LinesField {...props} members={shape.members} isSingleBare={shape.isSingleBare} />
    }
    case "list":
    case "map":
      return (
        <RowsField
          {...props}
          nameLabel={shape.nameLabel}
          isSecret={isSecret}
          control={(item) => <SchemaField {...item} schema={shape.item} />}
        />
      )
    case "object":
      return (
        <Group {...props} problems={[]}>
          <div className="schema-nested" data-compact={isCompact(shape.schema) || undefined}>
            <ObjectFields
              schema={shape.schema}
              value={isObject(props.value) ? props.value : {}}
              onChange={(value) => props.onChange(Object.keys(value).length === 0 ? undefined : value)}
              problems={props.problems}
            />
          </div>
        </Group>
      )
    case "json":
      return <JsonField {...props} />
  }
}

/** The value that choosing a shape already settles. */
const startOf = (shape: Shape | undefined): unknown => {
  if (shape?.kind === "scalar") return choicesOf(shape.members)?.length === 1 ? shape.members[0]!.enum![0] : undefined
  const constants = shape?.kind === "object" ? constantsOf(shape.schema) : {}
  return Object.keys(constants).length === 0 ? undefined : constants
}

/** The control for one value. For a union, it first asks which of its shapes the value has. */
export const SchemaField = ({ schema, ...given }: ControlProps & { readonly schema: JsonSchema }) => {
  const ofChoice = schema.enumDescriptions?.[schema.enum?.indexOf(given.value) ?? -1]
  const props = { description: ofChoice ?? schema.description, fallback: schema.default, ...given }
  const { label, value, onChange } = props
  const isSecret = schema.writeOnly === true
  const shapes = shapesOf(schema)
  // The server masks a secret list or object as a whole.
  const [mask] = useState(isMask(value) && isSecret && !takesText(shapes) ? value : undefined)
  const [chosen, setChosen] = useState<number>()
  const isSettled = (shape: Shape | undefined) => shape?.kind === "object" || startOf(shape) !== undefined
  const indexOfValue = () => {
    if (value == null) return chosen ?? (shapes.length > 1 && isSettled(shapes[0]) ? -1 : 0)
    if (value === mask) return -1
    return shapes[chosen ?? -1] && fits(shapes[chosen!]!, value) ? chosen! : shapeIndexOf(shapes, value)
  }
  const index = indexOfValue()
  if (index < 0 && value != null && value !== mask) return <JsonField {...props} />
  const shape = shapes[index]
  const change = (next: unknown) => (setChosen(index), onChange(next))
  if (shapes.length === 1 && mask === undefined) return <ShapeField {...props} shape={shape!} isSecret={isSecret} />
  const none = mask === undefined ? (props.isRequired ? "Choose…" : "Not set") : "Keep the stored secret"
  const hasControl = shape !== undefined && (shape.kind !== "scalar" || startOf(shape) === undefined)
  const hasNone = mask !== undefined || isSettled(shapes[0])
  // A blank value leaves its key out, which selects everything, whereas the form would show a list or a factory.
  const isBlank = hasControl && value == null && (hasNone || index > 0)
  const blank = {
    path: (shape?.kind === "object" && shape.schema.required?.[0]) || "",
    message: props.isRequired ? "Fill this in." : `Fill this in, or choose “${hasNone ? none : shapes[0]!.label}”.`,
  }
  return (
    <Group {...props} problems={hasControl ? [] : props.problems}>
      <div className="schema-union" data-shape={shape?.kind} data-unreadable={isBlank || undefined}>
        <Select
          label={`${label}: form`}
          isLabelHidden
          options={[
            ...(hasNone ? [{ value: "-1", label: none }] : []),
            ...shapes.map((one, i) => ({ value: String(i), label: one.label })),
          ]}
          value={String(index)}
          onChange={(i) => (setChosen(+i), onChange(i === "-1" ? mask : startOf(shapes[+i])))}
        />
        {hasControl && (
          <ShapeField
            key={index}
            {...props}
            isLabelHidden
            description={undefined}
            problems={isBlank ? [blank] : props.problems}
            onChange={change}
            shape={shape}
            isSecret={isSecret}
          />
        )}
      </div>
    </Group>
  )
}

const takesText = (shapes: ReadonlyArray<Shape>): boolean =>
  shapes.some((shape) => shape.kind === "scalar" && choicesOf(shape.members) === undefined)

interface Props extends Omit<ObjectProps, "schema"> {
  /** A JSON Schema as the API gives it. Null if there is none. */
  readonly schema: unknown
}

/**
 * The fields of a config or a selector. It changes only the keys that someone edits, and writes no defaults.
 * It shows all `problems`, whose paths start at `value`. `common` names the optional keys that are not folded away.
 */
export const SchemaFields = ({ schema, ...props }: Props) => {
  const whole: JsonSchema = isObject(schema) ? schema : { type: "object" }
  const [shape, ...others] = shapesOf(whole)
  if (shape?.kind === "object" && others.length === 0) return <ObjectFields {...props} schema={shape.schema} />
  // A plugin without settings.
  if (whole.additionalProperties === false) return <ObjectFields {...props} schema={whole} />
  return (
    <SchemaField
      schema={whole}
      label="Settings"
      isRequired
      problems={props.problems}
      value={Object.keys(props.value).length === 0 ? undefined : props.value}
      onChange={(value) => props.onChange((value ?? {}) as JsonObject)}
    />
  )
}

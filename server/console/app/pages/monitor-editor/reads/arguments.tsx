import { TextField } from "../../../ui/fields.tsx"
import { problemsText } from "../../../ui/problems.ts"
import { useDraft } from "../../../ui/schema-form/draft.ts"
import type { ControlProps } from "../../../ui/schema-form/scalar-fields.tsx"
import { parseJson, trimmed } from "../../../ui/schema-form/text.ts"
import { parametersOf } from "../abi.ts"

/**
 * Turns typed text into an argument of a Solidity type. An integer stays text, so it loses no digit. Text that cannot
 * be read stays too, and the server says why.
 */
const valueOf = (type: string, written: string): unknown => {
  const text = trimmed(written)
  if (type === "string") return written
  if (/^(true|false)$/i.test(text)) return text.toLowerCase() === "true"
  if (/^-?[1-9]\d{0,2}([,_\s]\d{3})+$/.test(text)) return text.replaceAll(/[,_\s]/g, "")
  try {
    return /^[[{]/.test(text) ? parseJson(text) : text || undefined
  } catch {
    return text
  }
}

const textOf = (value: unknown): string => (value instanceof Object ? JSON.stringify(value) : String(value ?? ""))

const exampleOf = (type: string): string | undefined => {
  if (/[\])]$/.test(type)) return 'A list in JSON, such as ["0x…", 1]'
  if (/^u?int/.test(type)) return "A whole number"
  return type === "bool" ? "true or false" : /^(address|bytes)/.test(type) ? "0x…" : undefined
}

/** A value of a Solidity type, or a placeholder. */
export const ArgumentField = ({
  type,
  label,
  description,
  problems,
  ...props
}: ControlProps & { readonly type: string }) => {
  const [text, setText] = useDraft(props, textOf, (typed) => valueOf(type, typed))
  return (
    <TextField
      {...{ label, description }}
      isCode
      placeholder={textOf(props.fallback) || exampleOf(type)}
      error={problemsText(problems)}
      value={text}
      onChange={setText}
    />
  )
}

/** The arguments for another signature. Those whose type is the same are kept, and missing ones are null. */
export const argumentsFor = (signature: string, before: string, args: ReadonlyArray<unknown>) => {
  const old = parametersOf(before)
  const next = parametersOf(signature).map(
    ({ type }, i) => (type === old[i]?.type ? args[i] : null) ?? (type === "string" ? "" : null),
  )
  return next.length === 0 ? undefined : next
}

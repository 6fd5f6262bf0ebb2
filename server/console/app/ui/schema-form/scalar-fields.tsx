import { useRef, useState } from "react"
import type { Problem } from "../../api/request.ts"
import { Button } from "../button.tsx"
import { Checkboxes, Select, TextField } from "../fields.tsx"
import { problemsText } from "../problems.ts"
import { useDraft } from "./draft.ts"
import { choiceLabel, isMask, type JsonSchema } from "./schema.ts"
import { linesOf, numberError, parseJson, scalarOfText, textOfScalar, trimmed } from "./text.ts"

/** What every control gets. An undefined value leaves its key out. */
export interface ControlProps {
  readonly label: string
  readonly isLabelHidden?: boolean
  readonly description?: string
  readonly isRequired?: boolean
  /** The value that holds if none is given. */
  readonly fallback?: unknown
  readonly value: unknown
  readonly onChange: (value: unknown) => void
  /** The problems, with paths that start at this value. */
  readonly problems: ReadonlyArray<Problem>
}

type WithMembers = ControlProps & { readonly members: ReadonlyArray<JsonSchema> }

const common = ({ label, isLabelHidden, description, isRequired, problems }: ControlProps) => ({
  label,
  isLabelHidden,
  description,
  isRequired,
  error: problemsText(problems),
})

/** The properties of a field whose text cannot become a value. The form is not sent until it is corrected. */
export const unreadable = (error: string | undefined) => error !== undefined && { error, "data-unreadable": true }

export const ScalarField = ({ members, ...props }: WithMembers) => {
  const [isLong] = useState(() => /template$/i.test(props.label) || String(props.value).includes("\n"))
  const [text, setText] = useDraft(props, textOfScalar, (typed) =>
    isLong && trimmed(typed) !== "" ? typed : scalarOfText(members, typed),
  )
  return (
    <TextField
      {...common(props)}
      {...unreadable(numberError(members, props.value))}
      placeholder={textOfScalar(props.fallback)}
      rows={isLong ? 5 : undefined}
      isCode={isLong}
      value={text}
      onChange={setText}
    />
  )
}

const isReference = (text: string): boolean => /^\s*(?:env|file):/.test(text)

/** The field for a secret. While it is empty, the stored secret stays. */
export const SecretField = ({ members, ...props }: WithMembers) => {
  const [mask, setMask] = useState(isMask(props.value) ? props.value : undefined)
  const [isShown, setShown] = useState(false)
  const place = useRef<HTMLDivElement>(null)
  const [text, setText] = useDraft(
    props,
    (value) => (isMask(value) ? "" : textOfScalar(value)),
    (typed) => scalarOfText(members, typed) ?? mask,
  )
  const remove = () => {
    setMask(undefined)
    props.onChange(undefined)
    place.current?.querySelector("input")?.focus()
  }
  const isKept = mask !== undefined && text === ""
  const stored = mask === "***" ? "Stored" : `Stored: ${mask}`
  return (
    <div ref={place}>
      <TextField
        {...common(props)}
        type={isShown || isReference(text) ? "text" : "password"}
        autoComplete="new-password"
        placeholder={isKept ? `${stored}. Type to replace it.` : "Paste it, or write env:NAME"}
        value={text}
        onChange={setText}
        action={
          isKept ? (
            props.isRequired !== true && (
              <Button aria-label={`Remove ${props.label}`} onPress={remove}>
                Remove
              </Button>
            )
          ) : (
            <Button aria-label={`${isShown ? "Hide" : "Show"} ${props.label}`} onPress={() => setShown(!isShown)}>
              {isShown ? "Hide" : "Show"}
            </Button>
          )
        }
      />
    </div>
  )
}

type WithChoices = ControlProps & { readonly choices: ReadonlyArray<unknown> }

export const ChoiceField = ({ choices, ...props }: WithChoices) => {
  const unset =
    props.fallback == null ? (props.isRequired ? "Choose…" : "Not set") : `Default: ${choiceLabel(props.fallback)}`
  return (
    <Select
      {...common(props)}
      options={[
        { value: "", label: unset },
        ...choices.map((choice) => ({ value: JSON.stringify(choice), label: choiceLabel(choice) })),
      ]}
      value={props.value == null ? "" : JSON.stringify(props.value)}
      onChange={(chosen) => props.onChange(chosen === "" ? undefined : JSON.parse(chosen))}
    />
  )
}

export const ChoicesField = ({ choices, ...props }: WithChoices) => (
  <Checkboxes
    {...common(props)}
    options={choices.map((choice) => ({ value: JSON.stringify(choice), label: choiceLabel(choice) }))}
    values={[props.value ?? props.fallback ?? []].flat().map((one) => JSON.stringify(one))}
    onChange={(chosen) =>
      props.onChange(
        chosen.length === 0 && !props.isRequired && [props.fallback ?? []].flat().length === 0
          ? undefined
          : chosen.map((one) => JSON.parse(one)),
      )
    }
  />
)

const textOfLines = (value: unknown): string => [value ?? []].flat().map(textOfScalar).join("\n")

export const LinesField = ({ members, isSingleBare, ...props }: WithMembers & { readonly isSingleBare: boolean }) => {
  const [text, setText] = useDraft(props, textOfLines, (typed) => {
    const values = linesOf(typed).flatMap((line) => scalarOfText(members, line) ?? [])
    return values.length === 0 || (values.length === 1 && isSingleBare) ? values[0] : values
  })
  const byLine = props.problems.map((one) => ({ ...one, path: one.path.replace(/^\d+/, (i) => `value ${+i + 1}`) }))
  return (
    <TextField
      {...common({ ...props, problems: byLine })}
      placeholder={textOfLines(props.fallback) || "One per line"}
      rows={Math.min(8, Math.max(2, text.split("\n").length))}
      isCode
      value={text}
      onChange={setText}
    />
  )
}

const readJson = (text: string): { readonly value: unknown; readonly error?: string } => {
  try {
    return { value: trimmed(text) === "" ? undefined : parseJson(trimmed(text)) }
  } catch (error) {
    return { value: text, error: `This is not JSON: ${(error as Error).message}` }
  }
}

export const JsonField = (props: ControlProps) => {
  const [text, setText] = useDraft(
    props,
    (value) => JSON.stringify(value, null, 2) ?? "",
    (typed) => readJson(typed).value,
  )
  return (
    <TextField
      {...common(props)}
      {...unreadable(readJson(text).error)}
      placeholder="JSON"
      rows={5}
      isCode
      value={text}
      onChange={setText}
    />
  )
}

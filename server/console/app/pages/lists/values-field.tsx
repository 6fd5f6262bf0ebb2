import { useMemo, useState } from "react"
import { FileTrigger } from "react-aria-components"
import type { Problem } from "../../api/request.ts"
import { Button } from "../../ui/button.tsx"
import { TextField } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { counted, sentence, visible } from "../../ui/values.tsx"
import { Names } from "../routes/match.tsx"
import { type Pasted, readPasted, readUploaded, strayValues } from "./pasted.ts"

/** The most bytes of values that fit into one request beside its query. */
const MAX_BYTES = 990_000

export const usePasted = () => {
  // Typed text, or an uploaded file.
  const [given, give] = useState<string | (Pasted & { readonly name: string })>("")
  const read = useMemo(() => {
    const { name, values, errors, notes } =
      typeof given === "string" ? { name: "This text", ...readPasted(given) } : given
    const isTooLong = new Blob([JSON.stringify(values)]).size > MAX_BYTES
    const error = isTooLong ? TOO_LONG : errors.length > 0 ? visible(`${name}: ${errors.join("; ")}`) : null
    return { values: [...values], strays: strayValues(values), notes, error }
  }, [given])
  return { given, give, ...read }
}

const TOO_LONG =
  "This is more than one change can hold, which is about 20,000 addresses. Add it in parts, or use a seed."

/** Words a problem with the number of its value. One at the path `3` concerns the fourth value. */
const described = ({ path, message }: Problem): string =>
  path === "" || /^['"]/.test(message) ? message : `value ${Number(path) + 1}: ${message}`

interface Props {
  readonly pasted: ReturnType<typeof usePasted>
  /** The server's problems, with paths that start within the values. */
  readonly problems: ReadonlyArray<Problem>
}

const MAX_SHOWN = 5

export const ValuesField = ({ pasted: { given, give, values, strays, notes, error }, problems }: Props) => {
  const wrong = error ?? (visible(problems.map(described).join("; ")) || undefined)
  const isTyped = typeof given === "string"
  const found = values.length > 0 ? ` Found ${counted(values.length, "value")}.` : ""
  const upload = async (file?: File) => file && give({ name: file.name, ...(await readUploaded(file)) })
  return (
    <>
      <TextField
        label={isTyped ? "Values" : `Values of ${visible(given.name)}`}
        rows={6}
        isCode
        isReadOnly={!isTyped}
        description={
          isTyped ? `One per line, one line with commas, or a table with one column of addresses.${found}` : found
        }
        error={wrong}
        value={
          isTyped
            ? given
            : [...values.slice(0, MAX_SHOWN).map(visible), values.length > MAX_SHOWN ? "…" : ""].join("\n")
        }
        onChange={give}
      />
      <div className="row">
        <FileTrigger
          acceptedFileTypes={[".csv", ".tsv", ".txt", "text/*"]}
          onSelect={(files) => void upload(files?.[0])}
        >
          <Button>{isTyped ? "Upload a CSV file" : "Choose another file"}</Button>
        </FileTrigger>
        {!isTyped && (
          <Button variant="quiet" onPress={() => give("")}>
            Type values instead
          </Button>
        )}
      </div>
      {notes.length > 0 && (
        <Notice tone="warning" title={`A part of this ${isTyped ? "text" : "file"} is skipped`}>
          {visible(sentence(notes.join("; ")))}
        </Notice>
      )}
      {strays.length > 0 && (
        <Notice tone="warning" title="Some of these values are not hex">
          Check <Names names={strays} />. They count as values too.
        </Notice>
      )}
    </>
  )
}

import { hash } from "node:crypto"
import { Option, Schema } from "effect"
import type { ExistingMonitor } from "../../../../core/alarms/for-server.ts"
import { EDITOR_LINE } from "../schema/editor-line.ts"

/* A generated file ends with comments that say what it was made from, and show whether it was edited. */

const decodeOrigin = Schema.decodeUnknownOption(
  Schema.fromJsonString(
    Schema.Struct({
      preset: Schema.String,
      address: Schema.String,
      values: Schema.Record(Schema.String, Schema.String),
      revision: Schema.String,
    }),
  ),
)

const ORIGIN = /^# origin: (.*)$/m
const CHECKSUM = /^# checksum: (\w+)/m

/**
 * The checksum that shows whether a generated file was edited. It ignores line ends, trailing spaces and blank lines,
 * which Git and editors change by themselves, and the line that names a schema.
 */
export const checksumOf = (text: string): string => {
  const lines = text
    .replace(EDITOR_LINE, "")
    .split(/[\r\n]/)
    .map((line) => line.trimEnd())
  return hash("sha256", lines.filter(Boolean).join("\n")).slice(0, 16)
}

export const originOf = (text: string): Pick<ExistingMonitor, "origin"> =>
  Option.match(Option.flatMap(Option.fromNullishOr(ORIGIN.exec(text)?.[1]), decodeOrigin), {
    onNone: () => ({}),
    onSome: (origin) => ({
      origin: { ...origin, isEdited: CHECKSUM.exec(text)?.[1] !== checksumOf(text.replace(CHECKSUM, "")) },
    }),
  })

/* All that `http-json` stores. */
import { Schema } from "effect"
import { format, textSchema } from "../../shared/stored.ts"

const DIGITS = 6

const Part = textSchema(/^\d{6}/, Schema.Struct({ index: Schema.Number, text: Schema.String }), {
  decode: (stored) => ({ index: Number(stored.slice(0, DIGITS)), text: stored.slice(DIGITS) }),
  encode: ({ index, text }) => `${index}`.padStart(DIGITS, "0") + text,
})

export const RECORDS = {
  /** A numbered part of a remembered text, which holds the checksums of an element's fields, or a sample's JSON in base64. */
  part: format("{entry}", Part),
}

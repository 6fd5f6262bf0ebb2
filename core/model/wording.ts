import { Option, Predicate, Schema, SchemaGetter, SchemaTransformation } from "effect"
import { Severity } from "./message.ts"

const MAX_TITLE_LENGTH = 200
const MAX_TEMPLATE_LENGTH = 10_000
const MAX_LABELS = 32
const MAX_LABEL_LENGTH = 500
const MAX_NAMES = 10_000
export const MAX_NAME_LENGTH = 100
export const MAX_COMMENT_LENGTH = 1_000
const MAX_URL_LENGTH = 200

const isBlank = (value: unknown): boolean =>
  value == null ||
  (typeof value === "string" ? value.trim() === "" : Predicate.isObject(value) && Object.keys(value).length === 0)

/**
 * Makes a key optional without a default, which would change every stored revision. Null, blank text and `{}` mean that
 * it is absent.
 */
export const optional = <A, E>(schema: Schema.Codec<A, E>) =>
  Schema.optional(Schema.NullOr(schema)).pipe(
    Schema.decodeTo(Schema.optionalKey(Schema.toType(schema)), {
      decode: SchemaGetter.transformOptional(Option.filter((value): value is A => !isBlank(value))),
      encode: SchemaGetter.passthroughSubtype(),
    }),
  )

export const upTo = (length: number) =>
  Schema.makeFilter((text: string) =>
    text.length <= length ? undefined : `has ${text.length} characters; at most ${length} are accepted`,
  )

/** A text of up to `length` characters. Numbers and booleans are accepted, since YAML reads `1` and `true` as such. */
const text = (length: number) =>
  Schema.Union([Schema.String, Schema.Finite, Schema.Boolean]).pipe(
    Schema.decodeTo(
      Schema.String.check(upTo(length)),
      SchemaTransformation.transform<string, string | number | boolean>({
        decode: (value) => String(value).trim(),
        encode: (value) => value,
      }),
    ),
  )

export const atMost = (count: number) =>
  Schema.makeFilter((entries: object) => {
    const { length } = Object.keys(entries)
    return length <= count ? undefined : `has ${length} entries; at most ${count} are accepted`
  })

const isLabelName = (name: string): boolean => /^[^\s\p{C}](?:\P{C}{0,98}[^\s\p{C}])?$/u.test(name)

export const SEVERITIES = '"info", "warning" or "critical"'

export const WrittenSeverity = Schema.String.annotate({
  expected: SEVERITIES,
  jsonSchema: { enum: Severity.literals },
}).pipe(Schema.decode(SchemaTransformation.toLowerCase()), Schema.decodeTo(Severity))

export const WrittenLabels = Schema.Record(Schema.String, text(MAX_LABEL_LENGTH)).check(
  atMost(MAX_LABELS),
  Schema.makeFilter((labels) =>
    Object.keys(labels).every(isLabelName)
      ? undefined
      : "the name of a label must be 1 to 100 visible characters, without a space at either end",
  ),
)

const Names = Schema.Record(
  Schema.String,
  text(MAX_NAME_LENGTH).check(Schema.isMinLength(1, { message: "is empty; write a name, or remove the address" })),
).check(atMost(MAX_NAMES))

/** A base URL without its final slash. Null if no path can be appended, or if every message would show a password. */
const baseUrlOf = (written: string): string | null => {
  const url = URL.parse(written)
  const isBase = url !== null && /^https?:$/.test(url.protocol) && url.href === url.origin + url.pathname
  return isBase ? url.href.replace(/\/+$/, "") : null
}

const Explorer = Schema.String.check(
  upTo(MAX_URL_LENGTH).abort(),
  Schema.makeFilter((written) => isBlank(written) || baseUrlOf(written) !== null, {
    expected: 'an http or https URL without credentials, query or fragment, such as "https://etherscan.io"',
  }),
).pipe(
  Schema.decode(
    SchemaTransformation.transform({ decode: (written) => baseUrlOf(written) ?? "", encode: (url) => url }),
  ),
)

/** The keys of a monitor that say what its matches mean. They change no match. */
export const monitorWording = {
  title: optional(text(MAX_TITLE_LENGTH)).annotateKey({
    description: "The heading of its messages; the monitor's id by default.",
  }),
  severity: optional(WrittenSeverity).annotateKey({ description: "How urgent its matches are.", default: "warning" }),
  labels: optional(WrittenLabels).annotateKey({
    description: "Names and values by which routes and silences select it, such as `{ team: security }`.",
  }),
  message: optional(Schema.String.check(upTo(MAX_TEMPLATE_LENGTH))).annotateKey({
    description: "A template that replaces the default sentence of its messages.",
  }),
}

/** The keys of a network that concern only its messages. Its source does not get them. */
export const networkWording = {
  names: optional(Names).annotateKey({ description: 'What messages call addresses, such as `{ "0x…": Treasury }`.' }),
  explorer: optional(Explorer).annotateKey({
    description: "The base URL of a block explorer, for links in messages. Well-known chains have a default.",
  }),
}

/** What messages call one address. */
export const AddressName = optional(text(MAX_NAME_LENGTH))

/** Why a silence exists. */
export const Comment = optional(text(MAX_COMMENT_LENGTH))

import { MATCHING_KEYS } from "../../../../../core/model/matching-keys.ts"
import type { graphql, Severity } from "../../api/graphql.ts"
import type { Problem } from "../../api/request.ts"

export type MonitorInput = ReturnType<typeof graphql.scalar<"MonitorInput">>
type GateInput = NonNullable<MonitorInput["gate"]>
export type GateType = GateInput["type"]
export type Selector = Readonly<Record<string, unknown>>

/** The keys that each type of gate takes. */
export const GATE_KEYS = {
  THRESHOLD: ["count", "window", "distinct", "by"],
  MAX_ONCE: ["window", "by", "incident"],
  SUM: ["of", "above", "window", "by", "incident"],
  EDGE: ["resolves", "by", "repeat", "repeatWhen", "criticalWhen", "incident"],
  ABSENCE: ["window", "opens", "by", "keys", "repeat"],
} as const satisfies Record<GateType, ReadonlyArray<string>>

export type GateKey = (typeof GATE_KEYS)[GateType][number]

/** A gate as it is typed. It keeps the keys of other types too, so that trying another type loses nothing. */
export type GateDraft = { readonly type: GateType | "" } & Readonly<Partial<Record<GateKey, string>>>

/** A monitor as it is typed. */
export interface Draft {
  /** What the draft started from. It has the keys that the form does not show. */
  readonly base: MonitorInput
  /** The typed id; null while it follows the title. */
  readonly id: string | null
  readonly network: string
  readonly title: string
  readonly severity: Severity
  readonly labels: string
  readonly message: string
  readonly selector: Selector
  readonly predicate: string
  readonly gate: GateDraft
  readonly sinks: ReadonlyArray<string>
  readonly enabled: boolean
  /** While it is edited as YAML: the text, which stands for all the above, and what that was at first. */
  readonly yaml: { readonly text: string; readonly first: string } | null
}

const labelsText = (labels: unknown): string =>
  Object.entries(labels ?? {})
    .map(([name, value]) => `${name}=${value}`)
    .join("\n")

const UNITS: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }

const windowText = (ms: number): string => {
  const [unit, length] = Object.entries(UNITS).find(([, one]) => ms % one === 0)!
  return `${ms / length}${unit}`
}

const gateDraftOf = ({ type, count, windowMs, window, keys, ...texts }: GateInput): GateDraft => ({
  ...Object.fromEntries(Object.entries(texts).filter(([, text]) => text != null)),
  type,
  count: count?.toString(),
  window: windowMs == null ? (window ?? undefined) : windowText(windowMs),
  keys: (keys as { list?: string } | null | undefined)?.list,
})

export const draftOf = (base: MonitorInput): Draft => ({
  base,
  id: base.id || null,
  network: base.network,
  title: base.title ?? "",
  severity: base.severity ?? "WARNING",
  labels: labelsText(base.labels),
  message: base.message ?? "",
  selector: base.selector as Selector,
  predicate: base.predicate ?? "",
  gate: base.gate == null ? { type: "" } : gateDraftOf(base.gate),
  sinks: base.sinks ?? [],
  enabled: base.enabled ?? true,
  yaml: null,
})

export const idOf = ({ id, title }: Draft): string =>
  id ??
  title
    .normalize("NFKD")
    .replaceAll(/\p{M}/gu, "")
    .toLowerCase()
    .replaceAll("ß", "ss")
    .replaceAll(/[^a-z\d]+/g, "-")
    .slice(0, 64)
    .replaceAll(/^-|-$/g, "")

const unlessBlank = (text = ""): string | undefined => (text.trim() === "" ? undefined : text)

const labelsOf = ({ labels, base }: Draft, problems: Array<Problem>): unknown => {
  // A value may have a line break, which the text cannot show.
  if (labels === labelsText(base.labels)) return base.labels
  const read = new Map<string, string>()
  for (const line of labels.split("\n").filter(unlessBlank)) {
    const [, name, value = ""] = /^([^=:]+)[=:](.*)$/.exec(line.trim())?.map((part) => part.trim()) ?? []
    if (name === undefined) problems.push({ path: "labels", message: `"${line}" is not written as name=value` })
    else if (read.has(name)) problems.push({ path: "labels", message: `"${name}" is there twice` })
    else read.set(name, value)
  }
  return Object.fromEntries(read)
}

/** Normalises a typed duration, such as `15 Min` to `15m`. */
const durationOf = (text: string): string =>
  text
    .toLowerCase()
    .replace(/^(\d+) +/, "$1")
    .replace(/min$/, "m")

const gateOf = (
  { gate: { type, ...texts }, base: { gate: base } }: Draft,
  problems: Array<Problem>,
): GateInput | undefined => {
  if (type === "") return undefined
  const refuse = (key: GateKey, message: string) => void problems.push({ path: `gate.${key}`, message })
  const read = (key: GateKey, text: string): Partial<GateInput> | undefined => {
    const trimmed = text.trim()
    const digits = /^\d{1,3}(,\d{3})+$/.test(trimmed) ? trimmed.replaceAll(",", "") : trimmed
    switch (key) {
      case "count":
        return /^\d{1,9}$/.test(digits) ? { count: Number(digits) } : refuse(key, "expected a whole number, such as 3")
      case "above":
        return { above: digits }
      case "keys":
        return { keys: { list: text } }
      case "repeat":
        return { repeat: durationOf(trimmed) }
      case "window": {
        const window = durationOf(trimmed)
        const windowMs = base?.type === type ? base.windowMs : null
        return windowMs != null && window === windowText(windowMs) ? { windowMs } : { window }
      }
      default:
        return { [key]: text }
    }
  }
  return Object.assign({ type }, ...GATE_KEYS[type].map((key) => unlessBlank(texts[key]) && read(key, texts[key]!)))
}

/** The draft as the API takes it, and what the API could not be told. Untouched keys stay as they were. */
export const inputOf = (draft: Draft): { readonly input: MonitorInput; readonly problems: ReadonlyArray<Problem> } => {
  const { base, network, selector, severity, sinks, enabled } = draft
  const problems: Array<Problem> = []
  const input = {
    ...base,
    id: idOf(draft).trim(),
    network,
    title: unlessBlank(draft.title),
    severity: severity === (base.severity ?? "WARNING") ? base.severity : severity,
    labels: labelsOf(draft, problems),
    message: unlessBlank(draft.message),
    selector,
    predicate: unlessBlank(draft.predicate),
    gate: gateOf(draft, problems),
    // An empty list says that the monitor needs no sink, which would hide a warning.
    sinks: sinks.length > 0 || base.sinks?.length === 0 ? [...sinks] : undefined,
    enabled,
  }
  return { input, problems }
}

/** A text that is equal for values that differ only in the order of their keys. */
export const fingerprint = (value: unknown): string =>
  JSON.stringify(value, (_, inner: unknown) =>
    inner === null || typeof inner !== "object" || Array.isArray(inner)
      ? inner
      : Object.fromEntries(Object.entries(inner).toSorted(([a], [b]) => (a < b ? -1 : 1))),
  )

/** A text that is equal for monitors that find the same matches. */
export const matchingOf = (input: MonitorInput): string => fingerprint(MATCHING_KEYS.map((key) => input[key]))

/** Like `matchingOf`, without the gate's reminders. While it stays equal, the gate keeps its state and its alerts. */
export const revisionOf = ({ gate, ...input }: MonitorInput): string =>
  matchingOf({ ...input, gate: gate && { ...gate, repeat: null } })

/** The first address that a selector names. */
export const addressOf = ({ address }: Selector): string | undefined => {
  const [first] = [address].flat()
  return typeof first === "string" && /^0x[\da-f]{40}$/i.test(first) ? first : undefined
}

/** Some keys of an object, or all, without those that are undefined. */
export const pick = <A>(object: Readonly<Record<string, A>>, isPicked: (key: string) => boolean = () => true) =>
  Object.fromEntries(Object.entries(object).filter(([key, value]) => value !== undefined && isPicked(key)))

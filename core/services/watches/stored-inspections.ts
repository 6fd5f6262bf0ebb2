import { deserialize, serialize } from "node:v8"
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib"
import { Effect, Result } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import type { Inspection } from "../../plugin/contract/preset.ts"
import type { MonitorGenerator } from "./monitor-generator.ts"

/** What was read from the chain for an address. With it, its monitors can be generated again without a node. */
export interface StoredInspections {
  /** By their time, the newest first. An older one is kept as long as a monitor is made from it. */
  readonly inspections: ReadonlyMap<number, Inspection>
  /** The addresses that its choices name, such as further tokens, as they are written there. */
  readonly values: ReadonlyMap<string, Inspection>
}

const NO_INSPECTIONS: StoredInspections = { inspections: new Map(), values: new Map() }

const QUICKLY = { params: { [constants.BROTLI_PARAM_QUALITY]: 4 } }

/** Identifies what today's presets make of some findings. Facts have no version, so this shows whether they still fit. */
const readingOf = Effect.fnUntraced(function* (
  generator: MonitorGenerator,
  { inspections, values }: StoredInspections,
) {
  const subjects = yield* Effect.forEach(inspections.values(), (found) => generator.subjectOf(found, values, new Map()))
  const suggestions = subjects.flatMap(({ inspection }) => inspection.suggestions)
  return revisionOf(suggestions.map(({ preset, monitors }) => [preset.name, monitors.map((one) => one.definition)]))
})

type Packed = readonly [reading: string, StoredInspections]

/** Facts hold bytes and big integers, and repeat their bytecode. Null if they hold more than data. */
export const packInspections = Effect.fnUntraced(function* (generator: MonitorGenerator, findings: StoredInspections) {
  const packed: Packed = [yield* readingOf(generator, findings), findings]
  return Result.getOrNull(Result.try(() => brotliCompressSync(serialize(packed), QUICKLY).toString("base64")))
})

/** What cannot be read, as on an older Node.js, or what a changed plugin reads otherwise, is inspected again. */
export const unpackInspections = Effect.fnUntraced(function* (generator: MonitorGenerator, packed: string | null) {
  const [reading, findings] = Result.getOrElse(
    Result.try(() => deserialize(brotliDecompressSync(Buffer.from(packed ?? "", "base64"))) as Packed),
    (): Packed => ["", NO_INSPECTIONS],
  )
  return reading === (yield* readingOf(generator, findings)) ? findings : NO_INSPECTIONS
})

import { deserialize, serialize } from "node:v8"
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib"
import { Effect, Result } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import type { Inspection } from "../../plugin/contract/preset.ts"
import type { MonitorGenerator } from "./monitor-generator.ts"

/** What was read from the chain for an address. With it, its monitors can be generated again without a node. */
export interface StoredInspections {
  /**
   * The inspections of the address by their time, the newest first. An older one is kept as long as a monitor is made
   * from it.
   */
  readonly inspections: ReadonlyMap<number, Inspection>
  /**
   * The inspections of the addresses that its choices name, such as further tokens, by the text that is written there.
   */
  readonly values: ReadonlyMap<string, Inspection>
}

const NO_INSPECTIONS: StoredInspections = { inspections: new Map(), values: new Map() }

const QUICKLY = { params: { [constants.BROTLI_PARAM_QUALITY]: 4 } }

/**
 * A hash of what today's presets make of some inspections. Their facts have no version, so this shows whether they
 * still fit.
 */
const fingerprintOf = Effect.fnUntraced(function* (
  generator: MonitorGenerator,
  { inspections, values }: StoredInspections,
) {
  const subjects = yield* Effect.forEach(inspections.values(), (found) => generator.subjectOf(found, values, new Map()))
  const suggestions = subjects.flatMap(({ inspection }) => inspection.suggestions)
  return revisionOf(suggestions.map(({ preset, monitors }) => [preset.name, monitors.map((one) => one.definition)]))
})

type Packed = readonly [fingerprint: string, StoredInspections]

/**
 * Turns inspections into text for storage. Facts hold bytes and big integers, and repeat their bytecode, so they are
 * serialized and compressed. Returns null if they hold more than data.
 */
export const packInspections = Effect.fnUntraced(function* (generator: MonitorGenerator, stored: StoredInspections) {
  const packed: Packed = [yield* fingerprintOf(generator, stored), stored]
  return Result.getOrNull(Result.try(() => brotliCompressSync(serialize(packed), QUICKLY).toString("base64")))
})

/**
 * Reads packed inspections. It returns none if they cannot be read, as on an older Node.js, or if a changed plugin
 * reads them otherwise. The address is then inspected again.
 */
export const unpackInspections = Effect.fnUntraced(function* (generator: MonitorGenerator, packed: string | null) {
  const [fingerprint, stored] = Result.getOrElse(
    Result.try(() => deserialize(brotliDecompressSync(Buffer.from(packed ?? "", "base64"))) as Packed),
    (): Packed => ["", NO_INSPECTIONS],
  )
  return fingerprint === (yield* fingerprintOf(generator, stored)) ? stored : NO_INSPECTIONS
})

/* Stores inspections as text. Their facts hold bytes and big integers, and repeat their bytecode, so they are serialized and compressed. */
import { deserialize, serialize } from "node:v8"
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib"
import { Result } from "effect"
import type { Inspection } from "../../plugin/contract/preset.ts"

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

export const NO_INSPECTIONS: StoredInspections = { inspections: new Map(), values: new Map() }

type Packed = readonly [fingerprint: string, StoredInspections]

const QUICKLY = { params: { [constants.BROTLI_PARAM_QUALITY]: 4 } }

/** Turns inspections into text. Returns null if they hold more than data. */
export const pack = (packed: Packed): string | null =>
  Result.getOrNull(Result.try(() => brotliCompressSync(serialize(packed), QUICKLY).toString("base64")))

/** Reads what `pack` wrote. It returns no inspections if the text cannot be read, as on an older Node.js. */
export const unpack = (text: string | null): Packed =>
  Result.getOrElse(
    Result.try(() => deserialize(brotliDecompressSync(Buffer.from(text ?? "", "base64"))) as Packed),
    (): Packed => ["", NO_INSPECTIONS],
  )

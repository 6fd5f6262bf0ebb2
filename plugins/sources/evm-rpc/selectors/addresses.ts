import { Schema } from "effect"
import { isListReference, ListReference, type Problem } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"

/** One address or several, or the members of a list. */
export const Addresses = Schema.Union([Schema.String, Schema.Array(Schema.String), ListReference])
export type Addresses = typeof Addresses.Type

/** Returns the distinct canonical addresses, or null for any address and for a list. Adds errors to `problems`. */
export const readAddresses = (
  path: string,
  written: Addresses | undefined,
  problems: Array<Problem>,
): ReadonlyArray<string> | null => {
  if (written === undefined || isListReference(written)) return null
  const listed = typeof written === "string" ? [written] : written
  if (listed.length === 0)
    problems.push({ path, message: "the list is empty; name an address, or leave the key out to match any" })
  const addresses = new Set<string>()
  for (const [i, text] of listed.entries()) {
    const canonical = evmAddress.parse(text)
    if (canonical === null)
      problems.push({
        path: typeof written === "string" ? path : `${path}.${i}`,
        message: `'${text}' is not an address: expected 0x and 40 hex digits, in one case or with the right checksum`,
      })
    else addresses.add(canonical)
  }
  return [...addresses]
}

import { shortHex } from "../../../base/format.ts"
import { defang } from "../../../base/defang.ts"

export type Names = Readonly<Record<string, string>>

/** The longest name taken from a contract. It leaves room for an address within the limit of a name. */
const MAX_LENGTH = 50

const folded = (text: string): string => text.normalize("NFKC").toLowerCase()

/**
 * Chooses which of the `found` names of addresses to add to a network's `own`. No address is renamed, and none can pose
 * as another by taking its name.
 */
export const newNames = (own: Names = {}, found: Names = {}): Names => {
  const named = new Set(Object.keys(own).map(folded))
  const taken = new Set(Object.values(own).map(folded))
  const added = new Map<string, string>()
  for (const [address, written] of Object.entries(found)) {
    // Messages trust names as the operator's words, but these are a contract's.
    const plain = defang(written, MAX_LENGTH).trim()
    const name = [plain, `${plain} ${shortHex(address)}`].find((one) => !taken.has(folded(one)))
    if (!name || named.has(folded(address))) continue
    added.set(address, name)
    named.add(folded(address))
    taken.add(folded(name))
  }
  return Object.fromEntries(added)
}

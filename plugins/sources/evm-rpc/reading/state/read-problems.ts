import { counted, type Finding, firstFew } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import type { MemberCall } from "../../selectors/member-call.ts"
import type { Read } from "../../selectors/reads/read.ts"

/** Why a read has no value. With `doubtful` it has one, but the answer looks like that of another type. */
export type ReadFault = "reverted" | "empty" | "misfit" | "doubtful"

/** The error or warning that a monitor shows for a read. `problem` is null if the read works. */
export type ReadDiagnosis = Pick<Finding, "level" | "problem" | "ifDerived">

export const FINE: ReadDiagnosis = { level: "error", problem: null }

const WORDS: Readonly<Record<ReadFault, readonly [what: string, check: string]>> = {
  reverted: ["it reverted", "the address, and the function's name, types and arguments"],
  empty: ["it found no code, or a contract that returned nothing,", "the address, the network and the function's name"],
  misfit: ["the answer does not fit the return type", "the return type"],
  doubtful: ["the answer does not fit the return type exactly", "the return type"],
}

const SHOWN = 3
const MAX_NAME = 66

/** A read whose arguments come from the event may revert for some. It has lost its value after this many in a row. */
const LOST_AFTER = 3

/** Any contract can emit an event. A read that had values has lost them once this many in a row give none. */
const ODD_CONTRACTS = 10

export const faultOf = (read: Read, answer: string | null): ReadFault | null => {
  if (answer === null) return "reverted"
  if (answer === "0x") return "empty"
  return read.decode(answer) === null ? "misfit" : read.fitsExactly(answer) ? null : "doubtful"
}

const listed = (names: ReadonlyArray<string>): string =>
  firstFew(names, SHOWN, (name) =>
    evmAddress.parse(name) === name ? evmAddress.format(name) : name.slice(0, MAX_NAME),
  )

/**
 * Words the error or warning for a read that has faults. `faults` is by address or member. `members` says how many
 * members were read, and is null if the names are addresses.
 */
export const verdictOf = (
  read: Read,
  faults: ReadonlyMap<string, ReadFault>,
  members: number | null = null,
): ReadDiagnosis => {
  const all = [...faults]
  const nulls = all.filter(([, fault]) => fault !== "doubtful")
  const shown = nulls.length > 0 ? nulls : all
  if (shown.length === 0) return FINE
  const groups = [...Map.groupBy(shown, ([, fault]) => fault)]
  const state = nulls.length > 0 ? "has no value" : "may have a wrong value"
  const where = read.network === null ? "" : ` on network "${read.network}"`
  const count = members === null ? "" : ` for ${shown.length} of ${counted(members, "member")}`
  const reasons = groups.map(
    ([fault, some]) => `${WORDS[fault][0]} ${members === null ? "at" : "for"} ${listed(some.map(([name]) => name))}`,
  )
  const fact = `reads.${read.name} ${state}${where}${count}: ${reasons.join("; ")}`
  return {
    level: nulls.length > 0 ? "error" : "warning",
    problem: `${fact}; check ${WORDS[groups[0]![0]][1]}`,
    ifDerived: fact,
  }
}

/** Judges the answer of the call that lists the members of `each`. */
export const listingVerdict = ({ read, request }: MemberCall, answer: string | null): ReadDiagnosis => {
  const fault = faultOf(read, answer)
  if (fault === null) return FINE
  const [what, check] = WORDS[fault]
  const fact = `each gives no members, so nothing is sampled: ${what} at ${listed([request.address])}`
  return { level: "error", problem: `${fact}; check ${check}`, ifDerived: fact }
}

/** The answers of one address since its last value. */
interface Streak {
  readonly fault: ReadFault | null
  readonly nulls: number
  readonly hadValue: boolean
}

/** Judges one read of an event, for which a null can be normal. */
export class EventRead {
  readonly read: Read
  /** The addresses that it is made at; null if the selector does not name them. */
  readonly addresses: ReadonlyArray<string> | null
  readonly #streaks = new Map<string, Streak>()
  /** What made-up arguments gave. It counts until an event is read. */
  readonly #tried = new Map<string, ReadFault | null>()
  /** For unnamed addresses: the one of the last value, and the reads since then. */
  #lastValueAt: string | null = null
  readonly #since = new Map<string, ReadFault>()
  #nulls = 0

  constructor(read: Read, contracts: ReadonlyArray<string> | null) {
    this.read = read
    const { address } = read
    this.addresses =
      address === "$address" || address === "$to" ? contracts : address.startsWith("$") ? null : [address]
  }

  worksAt(address: string): boolean {
    return this.#streaks.get(address)?.fault === null
  }

  note(address: string, fault: ReadFault | null): void {
    const hasValue = fault === null || fault === "doubtful"
    if (this.addresses !== null) {
      const { nulls = 0, hadValue = false } = this.#streaks.get(address) ?? {}
      this.#streaks.set(address, { fault, nulls: hasValue ? 0 : nulls + 1, hadValue: hadValue || hasValue })
    } else if (hasValue) {
      this.#lastValueAt = address
      this.#since.clear()
      this.#nulls = 0
    } else {
      if (this.#since.size < ODD_CONTRACTS) this.#since.set(address, fault)
      this.#nulls++
    }
  }

  noteMadeUp(address: string, fault: ReadFault | null): void {
    this.#tried.set(address, fault)
    // A contract may have been deployed since.
    if (fault !== "empty" && this.#streaks.get(address)?.fault === "empty") this.#streaks.delete(address)
  }

  get verdict(): ReadDiagnosis {
    return this.addresses === null ? this.#ofAnyAddress : this.#ofNamedAddresses
  }

  get #ofAnyAddress(): ReadDiagnosis {
    const verdict = verdictOf(this.read, this.#since)
    const last = this.#lastValueAt
    const isLasting = this.#nulls >= LOST_AFTER
    if (last === null) return isLasting ? verdict : { ...verdict, level: "warning" }
    return (isLasting && this.#since.has(last)) || this.#since.size >= ODD_CONTRACTS ? verdict : FINE
  }

  get #ofNamedAddresses(): ReadDiagnosis {
    const known = new Map(this.#tried)
    for (const [address, { fault, nulls, hadValue }] of this.#streaks) {
      const isPassing = fault === "reverted" && !this.read.hasFixedData && hadValue && nulls < LOST_AFTER
      known.set(address, isPassing ? null : fault)
    }
    const faults = new Map([...known].flatMap(([address, fault]) => (fault === null ? [] : [[address, fault]])))
    const verdict = verdictOf(this.read, faults)
    return faults.size < known.size ? { ...verdict, level: "warning" } : verdict
  }
}

import type { Inspection } from "../../plugin/contract/preset.ts"
import type { Backtested } from "./noise.ts"
import type { Marks } from "./state.ts"
import type { WatchTarget } from "./targets.ts"

/** What this process knows of an address and has not stored. */
export interface AddressProgress {
  /** When this process first saw the address, in ms since 1970. */
  readonly since: number
  /** A new inspection that waits for the next commit, and its time. */
  inspected?: readonly [at: number, Inspection] | undefined
  /** How far the address's matches and falls had been read when `inspected` began. It is stored with that inspection. */
  marks?: Marks
  /** The newest primary when the address was added. It is found with the first inspection. */
  headWhenAdded?: number | undefined
  /** The result of a backtest that waits for the next commit. */
  backtested?: Backtested | undefined
  /** What the stored inspections lacked when the address was last due. */
  lacks?:
    | { readonly revision: string; readonly inspection: boolean; readonly values: ReadonlyArray<string> }
    | undefined
  derivedAt?: number
}

/** What the background work of a network leaves in memory for its next commit, and what that commit found lacking. */
export class NetworkProgress {
  /** The progress of each address, by its `addressKey`. */
  readonly addresses = new Map<string, AddressProgress>()
  /**
   * The inspections of the addresses that choices name, such as tokens. Many addresses name the same, so they are
   * shared.
   */
  readonly values = new Map<string, Inspection>()

  of({ key, revision }: WatchTarget, now: number): AddressProgress {
    const pending = this.addresses.getOrInsertComputed(key, () => ({ since: now }))
    if (pending.lacks?.revision !== revision) pending.lacks = undefined
    return pending
  }

  stillLacks({ lacks, inspected }: AddressProgress): boolean {
    if (lacks === undefined) return false
    return (lacks.inspection && inspected === undefined) || lacks.values.some((text) => !this.values.has(text))
  }
}

import type { Inspection } from "../../plugin/contract/preset.ts"
import type { Offer } from "../presets/offers/offers.ts"
import type { Marks } from "./state.ts"
import type { Target } from "./targets.ts"

/** What this process knows of an address and has not stored. */
export interface Progress {
  readonly since: number
  inspected?: readonly [at: number, Inspection] | undefined
  /** How far the address's matches and falls had been read when `inspected` began. It is stored with that inspection. */
  marks?: Marks
  offers?: ReadonlyArray<Offer> | undefined
  /** What the stored inspections lacked when it was last due. */
  lacks?:
    | { readonly revision: string; readonly inspection: boolean; readonly values: ReadonlyArray<string> }
    | undefined
  derivedAt?: number
}

/** What the background work of a network leaves in memory for its next commit, and what that commit found lacking. */
export class NetworkProgress {
  /** By the key of a target. */
  readonly addresses = new Map<string, Progress>()
  /** Many addresses name the same values, which are inspected once. */
  readonly values = new Map<string, Inspection>()

  of({ key, revision }: Target, now: number): Progress {
    if (!this.addresses.has(key)) this.addresses.set(key, { since: now })
    const own = this.addresses.get(key)!
    if (own.lacks?.revision !== revision) own.lacks = undefined
    return own
  }

  stillLacks({ lacks, inspected }: Progress): boolean {
    if (lacks === undefined) return false
    return (lacks.inspection && inspected === undefined) || lacks.values.some((text) => !this.values.has(text))
  }
}

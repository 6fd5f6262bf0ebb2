import type { Cursor, Match } from "../change.ts"
import type { Reset } from "./delivery.ts"
import { ReceiveError } from "./error.ts"

/**
 * Where `receive` remembers what it has seen. A `Map` is a store. Both functions may return a promise.
 *
 * It takes about 200 bytes for each match, and 500 for a payment. A value can contain whole matches, so do not limit its
 * length. Never delete entries, because a match can be sent again at any time.
 */
export interface Store {
  /** Returns the text that was last set for the key, or else `undefined` or `null`. */
  get(key: string): unknown
  set(key: string, value: string): unknown
}

export type Holds = (matchId: string) => boolean | PromiseLike<boolean>

/** Where a match was found, and the payment that it reports. */
export interface Standing {
  readonly network: string
  readonly cursor: Cursor
  /** How many resets the network had had when the match arrived. Only later ones can undo it. */
  readonly resets: number
  readonly payment?: string
  /** For a payment's match: the ids of the databases that have sent it, and so can retract it. */
  readonly databases?: ReadonlyArray<number>
  /** For a payment's match: when it was sent, in seconds since 1970. Its network existed then. */
  readonly timestamp?: number
}

/** What a store holds as JSON, under the key `KIND:ID`. Users' databases keep this, so it must stay readable. */
interface Kinds {
  readonly match: {
    /** The highest life of the match that was seen. */
    readonly life: number
    /** Missing if that life is retracted. */
    readonly applied?: Standing
  }
  /** The id of the match that the caller holds for a payment, and the payment's other matches. A reset may have undone any. */
  readonly payment: { readonly held: string | undefined; readonly spares: ReadonlyArray<Match> }
  /** By network: how many `overlap` entries it has. */
  readonly overlaps: { readonly count: number }
  /**
   * By `NUMBER:NETWORK`, from 1: a payment that is held through this network, and that a reset may leave with a spare.
   * `highest` is the highest held cursor of this and all earlier entries, so a reset reads only the newest entries.
   */
  readonly overlap: { readonly payment: string; readonly highest: Cursor }
  /** The resets of a network, oldest first. */
  readonly resets: ReadonlyArray<Reset>
  /** By network: the highest cursor and timestamp of the matches that its newest restored database has found. */
  readonly progress: { readonly generation: number; readonly cursor: Cursor; readonly timestamp: number }
  readonly alert: {
    /** The id of the match that last resolved the alert. */
    readonly resolution?: string
    /** The generation of the restored database that last fired the alert. */
    readonly generation?: number
  }
}

const parse = (key: string, text: unknown): unknown => {
  if (text === undefined || text === null) return undefined
  if (typeof text === "string" && /^[{[]/.test(text)) return JSON.parse(text)
  throw new ReceiveError(
    "BAD_STORE",
    `store.get("${key}") must return the text that was set, not a row or a parsed value, and undefined if there is none`,
  )
}

/** One request's view of a store. Writes wait for `save`, so that a refused request changes nothing. */
export class Records {
  readonly #store: Store
  readonly #holds: Holds | undefined
  readonly #values = new Map<string, unknown>()
  readonly #changed = new Set<string>()

  constructor(store: Store, holds: Holds | undefined) {
    this.#store = store
    this.#holds = holds
  }

  /** Whether the caller holds a match that the store has never seen. Null if the caller cannot be asked. */
  async isInherited(matchId: string): Promise<boolean | null> {
    if ((await this.get("match", matchId)) !== undefined) return false
    if (this.#holds === undefined) return null
    const answer = typeof this.#holds === "function" ? await this.#holds(matchId) : null
    if (typeof answer === "boolean") return answer
    throw new ReceiveError("BAD_STORE", "holds must be a function that returns true or false, not a row or a count")
  }

  async get<Kind extends keyof Kinds>(kind: Kind, id: string): Promise<Kinds[Kind] | undefined> {
    const key = `${kind}:${id}`
    if (!this.#values.has(key)) this.#values.set(key, parse(key, await this.#store.get(key)))
    return this.#values.get(key) as Kinds[Kind] | undefined
  }

  set<Kind extends keyof Kinds>(kind: Kind, id: string, value: Kinds[Kind]): void {
    this.#values.set(`${kind}:${id}`, value)
    this.#changed.add(`${kind}:${id}`)
  }

  async save(): Promise<void> {
    for (const key of this.#changed) await this.#store.set(key, JSON.stringify(this.#values.get(key)))
  }
}

import { Effect } from "effect"
import { type DeliveryError, Permanent, RateLimited, StorageError, TooLarge, Transient } from "../../core/index.ts"
import type { InjectedAnswer } from "../../server/devnet/simulated/node.ts"
import type { Moods } from "./moods.ts"
import { type Random, shareOf } from "../../server/devnet/simulated/random.ts"
import type { SinkSetup } from "./setup.ts"

/** What a sink does with an attempt. */
export interface Reaction {
  readonly delayMs: number
  readonly accepts: boolean
  readonly error: DeliveryError | null
}

/** Depends only on the seed and the attempt. */
export const reactionOf = (
  { sink }: Moods,
  setup: Pick<SinkSetup, "isReliable" | "splits">,
  attempt: { readonly salt: string; readonly isDigest: boolean },
): Reaction => {
  const share = (what: string) => shareOf(`${attempt.salt} ${what}`)
  const delayMs = share("slow") < sink.slow ? 20 + Math.floor(share("delay") * 100) : 0
  const refuses = (error: DeliveryError): Reaction => ({ delayMs, accepts: false, error })
  let left = share("error")
  if ((left -= sink.transient) < 0) {
    return { delayMs, accepts: share("unknown") < sink.unknown, error: new Transient({ reason: "simulated" }) }
  }
  if ((left -= sink.rateLimited) < 0) {
    return refuses(new RateLimited({ reason: "simulated", retryAfterMs: share("after") < 0.5 ? null : 20 }))
  }
  if (!setup.isReliable && (left -= sink.permanent) < 0) return refuses(new Permanent({ reason: "simulated" }))
  if (setup.splits && attempt.isDigest && (left -= sink.tooLarge) < 0)
    return refuses(new TooLarge({ reason: "simulated" }))
  return { delayMs, accepts: true, error: null }
}

/** The share of retractions that start an outage, and its maximum length in requests. Matches must fail too. */
const OUTAGE = { share: 0.05, requests: 12 }

const DOWN: Reaction = { delayMs: 0, accepts: false, error: new Transient({ reason: "simulated outage" }) }

/** The outages of a sink, which begin during reorgs. Returns the reaction to a request, or null while it is up. */
export const makeOutages = () => {
  let left = 0
  return ({ sink }: Moods, salt: string, isRetraction: boolean): Reaction | null => {
    if (sink.transient === 0) return null
    if (left === 0 && isRetraction && shareOf(`${salt} outage`) < OUTAGE.share) {
      left = Math.ceil(shareOf(`${salt} length`) * OUTAGE.requests)
    }
    if (left === 0) return null
    left--
    return DOWN
  }
}

/** Chooses the fault for a write, if any. */
export const storageFault = (
  { storage }: Moods,
  random: Random,
  operation: string,
): Effect.Effect<void, StorageError> => {
  if (random.chance(storage.refused)) {
    return Effect.fail(new StorageError({ operation, reason: "simulated", retryable: true }))
  }
  return random.chance(storage.late) ? Effect.sleep(random.between(10, 100)) : Effect.void
}

const FAULTS: ReadonlyArray<InjectedAnswer> = [
  { error: { code: -32000, message: "simulated" } },
  { error: { code: -32005, message: "limit exceeded" } },
  { http: { status: 503, body: "simulated" } },
  { http: { status: 429, body: "simulated", headers: { "retry-after": "0" } } },
  "drop",
]

export const rpcFault = ({ rpc }: Moods, random: Random): InjectedAnswer | undefined =>
  random.chance(rpc.failing) ? random.pick(FAULTS) : undefined
